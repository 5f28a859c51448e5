##@ Packages and releases

.PHONY: wheel
wheel: $(TOOLS) ## Build the sdist and the wheels of Spanhouse, its native module, the agent, the client, the instrumentation and orjson into dist/
	@rm -rf dist
	$(BIN)/python -m hatchling build --directory dist
	for project in agent client instrumentation; do (cd $$project; ../$(BIN)/python -m hatchling build --directory ../dist); done
	$(BIN)/maturin build --release --manifest-path native/Cargo.toml --interpreter $(BIN)/python --out dist
	$(BIN)/python -m pip wheel --no-deps --constraint constraints/dev.txt --wheel-dir dist orjson

.PHONY: release
release: $(TOOLS) ## Set the version to VERSION, date the changelog, record the interface, commit and create the tag
	@$(BIN)/python -m tools.release "$(VERSION)"

PROJECTS := pyproject.toml instrumentation/pyproject.toml agent/pyproject.toml
BUNDLE := instrumentation/bundle.txt
COMPILE := $(UV) pip compile --quiet --universal --no-annotate \
	--custom-compile-command "make lock" --no-emit-index-url --no-emit-find-links \
	--no-emit-package spanhouse-instrumentation
WITH_HASHES := $(COMPILE) --generate-hashes --constraints constraints/dev.txt
# chDB declares pandas, but works without it.
FOR_SERVER := echo pandas | $(WITH_HASHES) --excludes - pyproject.toml
# A build only copies the bundle. uv applies no overrides there, so our pin of wrapt would conflict with the bundle's.
FOR_BUILD := $(WITH_HASHES) --no-emit-package wrapt --group build $(BUNDLE)

.PHONY: lock
lock: $(UV) ## Update the constraints files from pyproject.toml; UPGRADE=1 also upgrades the existing pins
	$(COMPILE) $(if $(UPGRADE),--upgrade) --extra demo --extra all --extra kafka --group dev \
		--constraints constraints/platforms.in --output-file constraints/dev.txt $(PROJECTS) $(BUNDLE)
	$(FOR_SERVER) --output-file constraints.txt
	$(FOR_SERVER) --no-emit-package chdb --no-emit-package chdb-core --output-file constraints-cluster.txt
	$(WITH_HASHES) --python-version 3.11 --extra kafka --output-file constraints-agent.txt \
		agent/pyproject.toml instrumentation/pyproject.toml
	$(FOR_BUILD) --output-file constraints/build.txt

# orjson has wheels only for newer versions of glibc. Elsewhere, the installation builds it.
FIND_WHEELS := $(PIP_INSTALL) --quiet --dry-run --no-deps --target $(VENV)/empty --only-binary :all: --no-binary orjson
PLATFORMS := x86_64-manylinux_2_28 aarch64-manylinux_2_28 x86_64-apple-darwin aarch64-apple-darwin

.PHONY: pins
pins: export MACOSX_DEPLOYMENT_TARGET := 15.0
pins: $(TOOLS) ## Check that the pins have wheels for each Python, on Linux and macOS with x86-64 and arm64
	@for python in 3.11 3.12 3.13 3.14 3.15; do \
		file=constraints-agent.txt; \
		[ $$python != 3.15 ] || file=constraints/dev.txt; \
		for platform in $(PLATFORMS); do \
			$(FIND_WHEELS) --requirements $$file --python-version $$python --python-platform $$platform \
				|| { echo "Cannot install the pins for Python $$python on $$platform" >&2; exit 1; }; \
		done; \
	done
