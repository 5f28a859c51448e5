##@ Packages and releases

.PHONY: wheel
wheel: $(TOOLS) ## Build the sdist and the wheels of Spanhouse, its native module, the agent and the instrumentation into dist/
	@rm -rf dist
	UI_BUILD=required $(BIN)/python -m hatchling build --directory dist
	for project in agent instrumentation; do (cd $$project; ../$(BIN)/python -m hatchling build --directory ../dist); done
	@if $(HAS_CARGO); then set -x; \
		$(BIN)/maturin build --release --manifest-path native/Cargo.toml --interpreter $(BIN)/python --out dist; \
	else echo "cargo is missing: the wheel of spanhouse-native was not built" >&2; [ "$(NATIVE_BUILD)" != required ]; fi

.PHONY: release
release: $(TOOLS) ## Set the version to VERSION, date the changelog, record the interface, commit and create the tag
	@$(BIN)/python -m tools.release "$(VERSION)"

PROJECTS := pyproject.toml instrumentation/pyproject.toml agent/pyproject.toml
BUNDLE := instrumentation/bundle.txt
COMPILE = $(BIN)/uv pip compile --quiet --universal --generate-hashes --no-annotate \
	--custom-compile-command "make lock" --no-emit-index-url --no-emit-find-links \
	--no-emit-package spanhouse-instrumentation
PINNED = $(COMPILE) --python-version 3.14 --constraints constraints/dev.txt
# The agent and the instrumentation also run on older Pythons.
PINNED_FOR_AGENT = $(COMPILE) --python-version 3.11 --constraints constraints/dev.txt
# chDB declares pandas and pyarrow but works without them. Installations with --no-deps omit them.
WITHOUT_PANDAS := --no-emit-package pandas --no-emit-package pyarrow

.PHONY: lock
lock: install-uv ## Update the constraints files from pyproject.toml; UPGRADE=1 also upgrades the existing pins
	$(COMPILE) --python-version 3.14 $(if $(UPGRADE),--upgrade) --no-emit-package pyarrow \
		--extra demo --extra all --extra kafka --group dev \
		--constraints constraints/platforms.in --output-file constraints/dev.txt $(PROJECTS) $(BUNDLE)
	$(PINNED) $(WITHOUT_PANDAS) --extra demo --extra all --extra kafka --output-file constraints/demo.txt $(PROJECTS)
	$(PINNED) --output-file constraints.txt pyproject.toml
	$(PINNED) $(WITHOUT_PANDAS) --no-emit-package chdb --no-emit-package chdb-core --output-file constraints-cluster.txt pyproject.toml
	$(PINNED_FOR_AGENT) --extra kafka --output-file constraints-agent.txt agent/pyproject.toml instrumentation/pyproject.toml
	$(PINNED) --output-file constraints/build.txt --group build $(BUNDLE)

.PHONY: lock-toolchain
lock-toolchain: install-uv ## Update the pins of the Rust toolchain that a machine without Rust downloads; needs micromamba
	$(BIN)/python -m tools.lock_toolchain

FIND_WHEELS = $(PIP_INSTALL) --dry-run --target $(VENV)/empty --only-binary :all: --require-hashes
PLATFORMS := x86_64-manylinux_2_28 aarch64-manylinux_2_28 x86_64-apple-darwin aarch64-apple-darwin

.PHONY: pins
pins: export MACOSX_DEPLOYMENT_TARGET := 13.0
pins: $(TOOLS) ## Check that the pins have wheels for each Python, on Linux and macOS with x86-64 and arm64
	@for python in 3.11 3.12 3.13 3.14 3.15; do \
		files="-r constraints/dev.txt -r constraints.txt"; \
		[ $$python = 3.14 ] || files="-r constraints-agent.txt"; \
		for platform in $(PLATFORMS); do \
			$(FIND_WHEELS) $$files --python-version $$python --python-platform $$platform \
				|| { echo "Cannot install the pins for Python $$python on $$platform" >&2; exit 1; }; \
		done; \
	done
