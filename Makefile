# README.md and .ci/run use these targets. `make` without arguments lists them.
.DEFAULT_GOAL := help
.SHELLFLAGS := -euc

VENV := .venv
BIN := $(VENV)/bin
UV := $(BIN)/uv
STAMP := $(VENV)/.installed
TOOLS := $(VENV)/.tools
PYTHON_STAMP := $(VENV)/.packages
NATIVE_STAMP := $(VENV)/.native
PROJECTS := pyproject.toml instrumentation/pyproject.toml agent/pyproject.toml
PYTHON_SOURCES := constraints/demo.txt $(PROJECTS) $(wildcard $(shell git ls-files ui docs '*.md' 2>/dev/null))
NATIVE_SOURCES := $(wildcard native/Cargo.* native/pyproject.toml native/*.pyi native/src/*.rs native/src/*/*.rs)
HAS_CARGO := cargo --version >/dev/null 2>&1
PACKAGES := agent alerting collector core demo instrumentation monitors query server
IS_USABLE := import sys, venv, ensurepip; sys.exit(sys.version_info < (3, 11))
RUNS_SERVER := import sys; sys.exit(sys.version_info >= (3, 15) or "t" in sys.abiflags)

# Use the first working interpreter that has a supported version and the venv module. `make PYTHON=…` overrides it.
ifndef PYTHON
PYTHON := $(shell for p in python3.14 python3.13 python3.12 python3.11 python3 python python3.15; do \
	"$$p" -c '$(IS_USABLE)' >/dev/null 2>&1 && { echo "$$p"; break; }; done)
endif

.PHONY: help
help: ## List the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / {printf "  make %-18s %s\n", $$1, $$2}' $(firstword $(MAKEFILE_LIST))

.PHONY: install
install: $(STAMP) ## Create .venv and install Spanhouse, its native module and the demo shop at the pinned versions

# uv reads neither pip's configuration nor PIP_INDEX_URL, so this recipe passes pip's index to uv.
define INSTALL
	index="$${UV_DEFAULT_INDEX:-$${PIP_INDEX_URL:-$$($(BIN)/python -m pip config get global.index-url 2>/dev/null || true)}}"; \
	[ -z "$$index" ] || export UV_DEFAULT_INDEX="$$index"; \
	$(UV) pip install --quiet --python $(BIN)/python --no-deps
endef

# Print the pins of the packages that match a pattern, with their hashes.
PIN = awk '/^$(1)==/ {pin = 1} pin {print} !/\\$$/ {pin = 0}' constraints/dev.txt

define CREATE_VENV
	"$(1)" -m venv --clear $(VENV) \
	&& $(call PIN,uv) >$(VENV)/uv.txt \
	&& $(BIN)/python -m pip install --quiet --disable-pip-version-check --require-hashes -r $(VENV)/uv.txt
endef

# The server runs neither on a newer Python nor on a free-threaded one, but uv does, and gets another.
$(UV): constraints/dev.txt
	@[ -n "$(PYTHON)" ] && "$(PYTHON)" -c '$(IS_USABLE)' || { \
		echo "No usable Python: Spanhouse needs Python 3.11 or newer with the venv and ensurepip modules" \
			"(found: '$(PYTHON)'). Install one, or name it: make PYTHON=/path/to/python3.14" >&2; exit 1; }
	@echo "Creating $(VENV) with $(PYTHON)"; $(call CREATE_VENV,$(PYTHON))
	@"$(PYTHON)" -c '$(RUNS_SERVER)' || { \
		echo "Some dependencies do not support $(PYTHON) yet; getting Python 3.14 with uv"; \
		$(UV) python install --no-bin 3.14 \
		&& python=$$($(UV) python find --system --managed-python 3.14+gil) \
		&& $(call CREATE_VENV,$$python); } || { \
		echo "Cannot get Python 3.14. Install it, for example with: uv python install 3.14" >&2; rm -f $@; exit 1; }
	@touch $@

$(STAMP): $(UV) $(PYTHON_SOURCES) $(NATIVE_SOURCES)
	@$(MAKE) --no-print-directory --jobs=2 $(PYTHON_STAMP) $(NATIVE_STAMP)
	@touch $@

# Only `make install` and `make run` download a compiler, and try again if Python cannot import the native module.
WANTS_NATIVE := $(filter install run,$(MAKECMDGOALS))
export NATIVE_DOWNLOAD ?= $(if $(WANTS_NATIVE),on,off)
LACKS_NATIVE = $(shell $(BIN)/python -c 'import spanhouse_native' 2>/dev/null || echo yes)
ifneq ($(and $(WANTS_NATIVE),$(NATIVE_SOURCES),$(LACKS_NATIVE)),)
$(STAMP): remove-native-stamp
remove-native-stamp:
	@rm -f $(NATIVE_STAMP)
endif

# The pins are complete, so --no-deps is safe. The isolated build environment gets Node.js only if the build needs it.
$(PYTHON_STAMP): $(UV) $(PYTHON_SOURCES)
	@echo "Installing Spanhouse and building its web UI; the first time, this can take a few minutes"
	@$(INSTALL) --only-binary :all: --require-hashes -r constraints/demo.txt
	@$(INSTALL) --build-constraints constraints/build.txt --editable . --editable instrumentation --editable agent
	@touch $@

NATIVE_DIR := $(VENV)/native

# The build tools get a directory of their own, because uv locks the environment while it installs the other packages.
define INSTALL_NATIVE
	$(call PIN,(maturin|backports-zstd)) >$(NATIVE_DIR)/tools.txt \
	&& ($(INSTALL) --target $(NATIVE_DIR) --only-binary :all: --require-hashes -r $(NATIVE_DIR)/tools.txt) \
	&& (root=$$PWD; cd native; NATIVE_BUILD=required PYTHONPATH=../$(NATIVE_DIR) PATH="$$root/$(NATIVE_DIR)/bin:$$PATH" \
		"$$root/$(BIN)/python" -c 'import build_backend; build_backend.build_wheel("../$(NATIVE_DIR)")') \
	&& ($(INSTALL) --reinstall $(NATIVE_DIR)/*.whl)
endef

# If the build fails or is skipped, uninstall the previous module, because its blocks may not match the tables.
$(NATIVE_STAMP): $(UV) $(NATIVE_SOURCES)
	@rm -rf $@ $(NATIVE_DIR); mkdir $(NATIVE_DIR)
	@if [ "$(NATIVE_BUILD)" = skip ]; then remedy="run make install without NATIVE_BUILD=skip"; \
	elif [ "$(NATIVE_DOWNLOAD)" = off ] && ! $(HAS_CARGO); then remedy="run make install NATIVE_DOWNLOAD=on, which downloads Rust"; \
	elif echo "Building spanhouse-native"; $(INSTALL_NATIVE); then touch $@; exit; \
	else remedy="correct the error above, and run make install"; fi; \
	$(UV) pip uninstall --quiet --python $(BIN)/python spanhouse-native; \
	echo "Without its native module, Spanhouse runs in the slower reduced mode. For full speed, $$remedy." >&2; \
	[ "$(NATIVE_BUILD)" != required ]

$(TOOLS): $(STAMP)
	@$(INSTALL) --only-binary :all: --require-hashes -r constraints/dev.txt
	@touch $@

.PHONY: demo
demo: $(STAMP) ## Start Spanhouse and the demo shop, and print the URL of the web UI; Ctrl-C stops both
	@exec $(BIN)/spanhouse demo --up

.PHONY: run
run: $(STAMP) ## Start Spanhouse, with OTLP on ports 4317 and 4318, and the web UI and API on port 8080
	@exec $(BIN)/spanhouse up

PATHS :=
# With these schedulers, pytest-xdist hangs or repeats a test after a worker has crashed.
WORKERS = -n $(or $(JOBS),2) --max-worker-restart=0
# Slow tests run with TEST_EFFORT=full, or if ARGS names a path.
TIER = $(if $(filter full,$(TEST_EFFORT))$(filter tests tests/% ./tests/%,$(ARGS)),,-m "not slow")

.PHONY: test
# uv installs no bytecode. Without it, each process that a test starts compiles its imports for some seconds.
test: export PYTHONDONTWRITEBYTECODE :=
test: $(TOOLS) ## Run the main tests, or all in ARGS=PATH, in JOBS (2) processes; COVERAGE=1 reports coverage
	$(BIN)/python -m pytest $(WORKERS) --dist loadfile --no-loadscope-reorder $(TIER) \
		$(if $(COVERAGE),--cov --cov-report=term) $(PATHS) $(ARGS)

SCHEDULE := $(BIN)/python -m tests.schedule

.PHONY: test-changed
test-changed: $(TOOLS) ## Run the slow tests near uncommitted changes and the last four hours of commits, or those after SINCE
	@$(SCHEDULE) changed $(if $(SINCE),--since '$(SINCE)') $(ARGS)

.PHONY: test-scheduled
test-scheduled: $(TOOLS) ## Run the slow tests of CI: those that are due by rotation, then those of test-changed
	@$(SCHEDULE) ci $(if $(SINCE),--since '$(SINCE)') $(if $(STARTED),--started $(STARTED)) $(ARGS)

.PHONY: test-all
test-all: export TEST_EFFORT := full
test-all: test ## Run all tests, also the slow ones

.PHONY: test-release
test-release: $(TOOLS) $(if $(PART)$(ARGS),,check) ## Run the checks and all tests with more inputs, also on engines and shards; PART=1/12 runs a twelfth of the tests
	@$(SCHEDULE) release $(if $(PART),--part '$(PART)') $(ARGS)

.PHONY: test-suites
test-suites: $(TOOLS) ## Run test suites of other projects with and without spanhouse-run, and compare the results
	$(BIN)/python -m tests.instrumentation.suites $(ARGS)

.PHONY: test-kafka
test-kafka: $(TOOLS) ## Test the agent's Kafka checks with a real broker, which Maven downloads; needs Java 17
	$(BIN)/python -m pytest tests/agent/checks/kafka_broker.py $(ARGS)

.PHONY: test-keycloak
test-keycloak: $(TOOLS) ## Test sign-in with a real Keycloak, which Maven downloads; needs Java 17 and oauth2-proxy
	$(BIN)/python -m pytest tests/access/keycloak_server.py $(ARGS)

TESTS = $(wildcard $(shell cat tests/schedule/shards.txt))

.PHONY: test-shards
test-shards: export TEST_CLUSTER := shards
test-shards: PATHS = $(TESTS)
test-shards: test ## Run the tests of queries and rollups on two shards; TESTS selects directories

.PHONY: test-cluster
test-cluster: $(TOOLS) ## Test on ClickHouse shards with replicas; needs nginx, and Docker, Podman or TEST_CLICKHOUSE_BINARY
	$(BIN)/python -m pytest tests/cluster --timeout=900 -o faulthandler_timeout=880 $(ARGS)

ENGINE_STAMPS := $(foreach name,26.1 26.3 newest pyarrow,$(VENV)/engines/$(name)/.installed)

# The old engines need pyarrow. The newest one is not pinned, so each run looks for a later release.
.PHONY: $(VENV)/engines/newest/.installed
$(ENGINE_STAMPS): $(VENV)/engines/%/.installed: tests/engines/requirements/%.txt $(UV)
	@$(INSTALL) --target $(@D) --only-binary :all: --upgrade -r $<
	@touch $@

.PHONY: test-engines
test-engines: export PYTHONDONTWRITEBYTECODE :=
test-engines: $(TOOLS) $(ENGINE_STAMPS) ## Test on ClickHouse 26.1, 26.3 and the newest release of chdb-core, as a restricted user
	$(BIN)/python -m pytest $(or $(PATHS),tests/engines) $(WORKERS) $(ARGS)

.PHONY: test-deploy
test-deploy: $(TOOLS) ## Install the manifests and the chart at a Kubernetes API server, and check the Compose file; starts no pods
	tests/deploy/run.sh $(ARGS)

.PHONY: fuzz
fuzz: $(TOOLS) ## Send malformed requests for FUZZ_SECONDS (default 300); also fuzz the parsers if atheris is installed
	FUZZ_SECONDS=$(or $(FUZZ_SECONDS),300) $(BIN)/python -m pytest tests/collector/fuzz tests/native \
		tests/query/compat/loki/test_fuzz.py $(ARGS)
	@if $(BIN)/python -c 'import atheris' 2>/dev/null; then \
		$(BIN)/python -m tests.collector.fuzz.parsers -max_total_time=$(or $(FUZZ_SECONDS),300); \
	else echo "atheris is not installed ($(BIN)/pip install atheris): only Hypothesis has tested the parsers"; fi

.PHONY: soak-kill
soak-kill: $(TOOLS) ## Kill Spanhouse ROUNDS times (default 200) under load, and check that no acknowledged span is lost
	@$(BIN)/python -m tests.system.soak_kill --rounds $(or $(ROUNDS),200) $(ARGS)

.PHONY: soak-damage
soak-damage: $(TOOLS) ## Damage a random file ROUNDS times (default 200), and check that answers are complete or say so
	@$(BIN)/python -m tests.system.soak_damage --rounds $(or $(ROUNDS),200) $(ARGS)

.PHONY: soak-alerts
soak-alerts: $(TOOLS) ## Kill one of three evaluators ROUNDS times (default 200, 45 minutes), and check the notifications
	@$(BIN)/python -m tests.system.soak_alerts --rounds $(or $(ROUNDS),200) $(ARGS)

.PHONY: check
check: test-deploy types lint page docs pins ## Run the static checks of CI: test-deploy, types, lint, page, docs and pins

FIND_WHEELS = $(INSTALL) --dry-run --target $(VENV)/empty --only-binary :all: --require-hashes
PLATFORMS := x86_64-manylinux_2_28 aarch64-manylinux_2_28 x86_64-apple-darwin aarch64-apple-darwin

.PHONY: pins
pins: export MACOSX_DEPLOYMENT_TARGET := 13.0
pins: $(TOOLS) ## Check that the pins have wheels for each Python, on Linux and macOS with x86-64 and arm64
	@for python in 3.11 3.12 3.13 3.14 3.15; do \
		files="-r constraints/dev.txt -r constraints.txt"; \
		[ $$python != 3.15 ] || files="-r constraints-agent.txt"; \
		for platform in $(PLATFORMS); do \
			$(FIND_WHEELS) $$files --python-version $$python --python-platform $$platform \
				|| { echo "Cannot install the pins for Python $$python on $$platform" >&2; exit 1; }; \
		done; \
	done

.PHONY: lint
lint: $(TOOLS) ## Check style, formatting, import directions, YAML, workflows and Rust
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	$(BIN)/lint-imports
	$(BIN)/yamllint --strict .
	@if command -v actionlint >/dev/null; then set -x; actionlint; else echo "actionlint is missing: the workflows were not checked"; fi
	@if $(HAS_CARGO); then cd native; export PYO3_PYTHON="$(abspath $(BIN))/python"; set -x; \
		cargo fmt --check; cargo clippy --quiet --locked -- -D warnings; \
	else echo "cargo is missing: native/ was not checked"; fi

.PHONY: types
types: $(TOOLS) ## Check the types of the Python code with mypy --strict
	$(BIN)/mypy --strict

NPM := $(BIN)/python ui/build_hook.py

define GENERATE_API_TYPES
	$(NPM) --prefix api-types ci --prefer-offline
	$(BIN)/python -m tests.web_page.openapi | $(NPM) --prefix api-types run generate
endef

.PHONY: api-types
api-types: $(TOOLS) ## Generate the API types of the web UI from the OpenAPI document
	$(GENERATE_API_TYPES)

.PHONY: node-modules
node-modules: $(TOOLS) ## Install the npm packages of the web UI and the manual
	$(NPM) ci --prefer-offline

.PHONY: docs
docs: node-modules ## Build the manual as a site with search, and check its links
	MANUAL_LINKS=check $(NPM) run manual
	@echo "Open file://$(CURDIR)/query/spanhouse_query/static/manual/docs/README.html"

.PHONY: page
page: node-modules ## Check that the API types of the web UI are current, then run its type checker, linter and unit tests
	$(GENERATE_API_TYPES) -- --check
	$(NPM) run check
	$(NPM) run lint
	$(NPM) test

.PHONY: page-format
page-format: node-modules ## Format the files of the web UI that its linter checks
	$(NPM) run format

.PHONY: page-dev
page-dev: $(TOOLS) ## Serve the web UI with live reload; it uses the API of the Spanhouse on port 8080
	@test -d ui/node_modules || $(NPM) ci --prefer-offline
	@$(NPM) run dev

.PHONY: pictures
pictures: $(TOOLS) ## Take the screenshots for the manual, with data from the demo shop (nine minutes)
	@$(BIN)/python -m tests.web_page.pictures

NAME := ingest
BENCH := $(BIN)/python -m benchmarks

.PHONY: bench
bench: $(TOOLS) ## Run the benchmark NAME (default ingest) with ARGS; an unknown NAME lists all names
	@$(BENCH) $(NAME) $(ARGS)

# Unlisted aliases, such as `make bench-suite` and `make bench-cluster RUN=kills`.
bench-access: RUN ?= store_outage
bench-cluster: RUN ?= restarts
bench-monitors: RUN ?= agents
bench-access bench-cluster bench-monitors: bench-%: $(TOOLS)
	@$(BENCH) $*.$(RUN) $(ARGS)
bench-outage: $(TOOLS)
	@$(BENCH) outage --minutes $(or $(MINUTES),3) $(ARGS)
ALIASES := $(addprefix bench-,suite queries metrics alerting page idle)
.PHONY: $(ALIASES) bench-access bench-cluster bench-monitors bench-outage
$(ALIASES): bench-%: $(TOOLS)
	@$(BENCH) $* $(ARGS)

.PHONY: soak
soak: $(TOOLS) ## Send half of the maximum rate for MINUTES (default 30), and check that memory and files stop growing
	@$(BIN)/python -m benchmarks.soak --minutes $(or $(MINUTES),30) $(ARGS)

.PHONY: soak-alertmanager
soak-alertmanager: $(TOOLS) ## Send alerts to a real Alertmanager for MINUTES (default 60), and count those that it resolves wrongly
	@$(BIN)/python -m benchmarks.alertmanager_run --minutes $(or $(MINUTES),60)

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

COMPILE = $(UV) pip compile --quiet --universal --python-version 3.11 --generate-hashes --no-annotate \
	--custom-compile-command "make lock" --no-emit-index-url --no-emit-find-links \
	--no-emit-package spanhouse-instrumentation
PINNED = $(COMPILE) --constraints constraints/dev.txt
# chDB declares pandas and pyarrow but works without them. Installations with --no-deps omit them.
WITHOUT_PANDAS := --no-emit-package pandas --no-emit-package pyarrow

.PHONY: lock
lock: $(UV) ## Update the constraints files from pyproject.toml; UPGRADE=1 also upgrades the existing pins
	$(COMPILE) $(if $(UPGRADE),--upgrade) --no-emit-package pyarrow --extra demo --extra all --extra kafka --group dev \
		--constraints constraints/platforms.in --output-file constraints/dev.txt $(PROJECTS)
	$(PINNED) $(WITHOUT_PANDAS) --extra demo --extra all --extra kafka --output-file constraints/demo.txt $(PROJECTS)
	$(PINNED) --output-file constraints.txt pyproject.toml
	$(PINNED) $(WITHOUT_PANDAS) --no-emit-package chdb --no-emit-package chdb-core --output-file constraints-cluster.txt pyproject.toml
	$(PINNED) --extra kafka --output-file constraints-agent.txt agent/pyproject.toml instrumentation/pyproject.toml
	$(PINNED) --output-file constraints/build.txt --group build

.PHONY: lock-toolchain
lock-toolchain: $(UV) ## Update the pins of the Rust toolchain that a machine without Rust downloads; needs micromamba
	$(BIN)/python -m tools.lock_toolchain

.PHONY: clean
clean: ## Remove .venv, caches, build output and coverage data; keeps the data directory
	rm -rf $(VENV) build dist htmlcov .coverage .coverage.* .mypy_cache .ruff_cache .pytest_cache \
		.hypothesis .import_linter_cache native/target ui/node_modules ui/api-types/node_modules \
		query/spanhouse_query/static
	find $(PACKAGES) tests benchmarks -name __pycache__ -type d -prune -exec rm -rf {} +
