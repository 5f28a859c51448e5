# Other targets have `install` or `install-tools` as their prerequisite. uv knows what is already installed, and builds
# a package again if one of its `cache-keys` in pyproject.toml has changed.
PYTHON ?= python3.15
UV := $(BIN)/uv
PIP_INSTALL := $(UV) pip install --python $(BIN)/python
INSTALL_CHECKOUT := $(PIP_INSTALL) --requirements constraints/checkout.in \
	--constraints constraints/dev.txt --build-constraints constraints/build.txt
TOOLS := install-tools

.PHONY: install-tools toolchains
install-tools: $(UV)
	@$(INSTALL_CHECKOUT) --requirements constraints/dev.txt

$(UV): .python-version | toolchains
	@tools/require.sh Python 3.15 https://www.python.org/downloads/ $(PYTHON)
	$(PYTHON) -m venv --clear $(VENV)
	$(BIN)/python -m pip install --quiet --disable-pip-version-check --constraint constraints/dev.txt uv

toolchains:
	@tools/require.sh Rust 1.100 https://rustup.rs/ cargo
	@tools/require.sh Node.js 26 https://nodejs.org/en/download node
