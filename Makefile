# `make` lists the targets. Those of daily work are here, and the others in tools/make/.
.DEFAULT_GOAL := help
.SHELLFLAGS := -euc

VENV := .venv
BIN := $(VENV)/bin

include tools/make/install.mk

##@ Common targets

.PHONY: demo
demo: install ## Start Spanhouse and the demo shop, and print the URL of the web UI; Ctrl-C stops both
	@exec $(BIN)/spanhouse demo --up

.PHONY: run
run: install ## Start Spanhouse, with OTLP on ports 4317 and 4318, and the web UI and API on port 8080
	@exec $(BIN)/spanhouse up

.PHONY: install
install: $(UV) ## Install Spanhouse, its native module, the agent and the demo shop into .venv
	@$(INSTALL_CHECKOUT)

PATHS :=
# With these schedulers, pytest-xdist hangs or repeats a test after a worker has crashed.
WORKERS = -n $(or $(JOBS),2) --max-worker-restart=0

.PHONY: test
# Without bytecode, each process that a test starts compiles its imports for some seconds.
test: export PYTHONDONTWRITEBYTECODE :=
test: $(TOOLS) ## Run the main tests, or all in ARGS=PATH, in JOBS (2) processes; COVERAGE=1 reports coverage
	$(BIN)/python -m pytest $(WORKERS) --dist loadfile --no-loadscope-reorder \
		$(if $(COVERAGE),--cov --cov-report=term) $(PATHS) $(ARGS)

.PHONY: lint
lint: $(TOOLS) ## Check style, formatting, import directions, YAML, workflows and Rust
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	$(BIN)/lint-imports
	$(BIN)/yamllint --strict .
	@if command -v actionlint >/dev/null; then set -x; actionlint; else echo "actionlint is missing: the workflows were not checked"; fi
	cd native && cargo fmt --check
	cd native && PYO3_PYTHON="$(abspath $(BIN))/python" cargo clippy --quiet --locked -- -D warnings

.PHONY: types
# With the stubs of numpy 2.6, mypy takes over eight minutes, and infers wrong types of arrays.
types: $(TOOLS) ## Check the types of the Python code with mypy --strict
	@$(PIP_INSTALL) --quiet --target $(VENV)/stubs numpy==2.5.5
	PYTHONPATH=$(VENV)/stubs $(BIN)/mypy --strict

.PHONY: check
check: test-deploy types lint page docs pins ## Run the static checks of CI: test-deploy, types, lint, page, docs and pins

.PHONY: clean
clean: ## Remove .venv, caches, build output and coverage data; keeps the data directory
	rm -rf $(VENV) build dist htmlcov .coverage .coverage.* .mypy_cache .ruff_cache .pytest_cache \
		.hypothesis .import_linter_cache native/target ui/node_modules ui/api-types/node_modules \
		query/spanhouse_query/static
	find agent alerting benchmarks client collector core demo detection instrumentation monitors query server tests -name __pycache__ -type d -prune -exec rm -rf {} +

.PHONY: help
help: ## List the targets
	@awk -F ':.*## ' '/^##@ / {print (count++ ? "\n" : "") substr($$0, 5)} \
		/^[a-z-]+:.*## / {printf "  make %-18s %s\n", $$1, $$2}' $(MAKEFILE_LIST)

include tools/make/ui.mk
include tools/make/tests.mk
include tools/make/benchmarks.mk
include tools/make/release.mk
