# Runs tools/install.py with the first interpreter that works. `make PYTHON=…` selects one.
PYTHONS = $(if $(PYTHON),"$(PYTHON)",python3.14 python3 python python3.15 python3.13 python3.12 python3.11 $(BIN)/python)
IS_USABLE := import sys, venv, ensurepip; sys.exit(sys.version_info < (3, 11))
USABLE_PYTHON = $(shell for p in $(PYTHONS); do "$$p" -c '$(IS_USABLE)' >/dev/null 2>&1 && { echo "$$p"; break; }; done)
NO_PYTHON = The installation needs Python 3.11 or newer with the venv and ensurepip modules (tried: $(PYTHONS)). \
	Install one, or name it: make PYTHON=/path/to/python3.14
PIP_INSTALL = $(BIN)/python tools/install.py --venv $(VENV) pip
TOOLS := install-tools

# Other targets have one of these as their prerequisite. The script knows what is already installed.
.PHONY: install-uv install-demo install-tools install-product
install-uv install-demo install-tools install-product: install-%:
	@"$(or $(USABLE_PYTHON),$(error $(NO_PYTHON)))" tools/install.py --venv $(VENV) $*
