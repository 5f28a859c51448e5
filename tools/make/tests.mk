##@ More tests

# Slow tests often wait for servers, so more processes than cores are faster.
SLOW = $(MAKE) --no-print-directory JOBS=$(or $(JOBS),3)

SINCE = $(shell git rev-list -1 --before=$$(($$(git log -1 --format=%ct) - 4 * 3600)) HEAD)
MODULES := ':(glob)tests/**/test_*.py' ':!tests/cluster'
CHANGED = $(shell git diff --name-only --diff-filter=d $(or $(SINCE),HEAD) -- $(MODULES); \
	git ls-files --others --exclude-standard -- $(MODULES))
run_modules = $(if $(2),$(SLOW) $(1) PATHS="$(2)")

.PHONY: test-changed
test-changed: ## Run the test modules that have changed in the last four hours of commits, or after the commit SINCE
	@$(call run_modules,test,$(filter-out tests/engines/%,$(CHANGED)))
	@$(call run_modules,test-engines,$(filter tests/engines/%,$(CHANGED)))

.PHONY: test-enumerating
test-enumerating: override ARGS += -m 'slow and enumerates'
test-enumerating: test ## Run the slow tests that go through all tables, endpoints or options, as CI always does

# pytest-split divides each suite into parts of equal duration. PART=2/12 selects the second of twelve.
DURATIONS := --durations-path tests/durations.json
SPLIT = $(if $(PART),$(DURATIONS) --group $(firstword $(subst /, ,$(PART))) --splits $(lastword $(subst /, ,$(PART))))

define RUN_SUITES
	@$(SLOW) test PATHS=tests ARGS="$(1) $(SPLIT) $(ARGS)"
	@$(SLOW) test-shards ARGS="$(SPLIT) $(ARGS)"
	@$(SLOW) test-engines ARGS="$(SPLIT) $(ARGS)"
endef

.PHONY: test-scheduled
test-scheduled: PART = $(shell echo $$(($$(git rev-list --count HEAD) % 16 + 1)))/16
test-scheduled: ## Run a sixteenth of the slow tests, also on shards and engines; each commit selects the next part
	$(call RUN_SUITES,-m 'slow and not enumerates')

.PHONY: test-durations
test-durations: override ARGS += -m slow --store-durations $(DURATIONS)
test-durations: test ## Record how long the slow tests take, or those in ARGS=PATH

.PHONY: test-all
test-all: export TEST_EFFORT := full
test-all: test ## Run all tests, also the slow ones

.PHONY: test-release
test-release: export CI_RELEASE := 1
# Many tests have ten times as many inputs in a release.
test-release: export PYTEST_ADDOPTS += -o timeout=1800 -o faulthandler_timeout=1780
test-release: $(if $(PART)$(ARGS),,check) ## Run the checks and all tests with more inputs, also on shards and engines; PART=1/12 runs a twelfth of the tests
	$(call RUN_SUITES)

.PHONY: test-suites
test-suites: $(TOOLS) ## Run test suites of other projects with and without spanhouse-run, and compare the results
	$(BIN)/python -m tests.instrumentation.suites $(ARGS)

.PHONY: test-kafka
test-kafka: $(TOOLS) ## Test the agent's Kafka checks with a real broker, which Maven downloads; needs Java 17
	$(BIN)/python -m pytest tests/agent/checks/kafka_broker.py $(ARGS)

.PHONY: test-keycloak
test-keycloak: $(TOOLS) ## Test sign-in with a real Keycloak, which Maven downloads; needs Java 17 and oauth2-proxy
	$(BIN)/python -m pytest tests/access/keycloak_server.py $(ARGS)

.PHONY: test-shards
test-shards: export TEST_CLUSTER := shards
test-shards: PATHS = tests/alerting tests/calls tests/collector/test_edge_*.py tests/collector/test_metric_rollup.py \
	tests/collector/test_corrections.py tests/detection tests/monitors tests/promql_conformance tests/query
test-shards: test ## Run the tests of queries and rollups on two shards; PATHS selects others

.PHONY: test-cluster
test-cluster: $(TOOLS) ## Test on ClickHouse shards with replicas; needs nginx, and Docker, Podman or TEST_CLICKHOUSE_BINARY
	$(BIN)/python -m pytest tests/cluster --timeout=900 -o faulthandler_timeout=880 $(ARGS)

ENGINE_STAMPS := $(foreach name,26.3 26.9 newest,$(VENV)/engines/$(name)/.installed)

# The old engines need pyarrow and Python 3.14.
# The newest one is not pinned, so each run looks for a later release.
.PHONY: $(VENV)/engines/newest/.installed
$(ENGINE_STAMPS): $(VENV)/engines/%/.installed: tests/engines/requirements/%.txt | $(TOOLS)
	@$(PIP_INSTALL) --quiet --no-config --no-deps --target $(@D) --only-binary :all: --upgrade -r $<
	$(if $(filter 26.%,$*),@cp tests/engines/sitecustomize.py $(@D))
	@touch $@

$(VENV)/engines/python/.installed: constraints/dev.txt | $(TOOLS)
	@$(UV) venv --quiet --no-project --clear --python 3.14 $(@D)
	@$(UV) pip install --quiet --no-config --no-deps --python $(@D)/bin/python --requirements $< \
		--requirements tests/engines/requirements/pyarrow.txt
	@cp $(VENV)/lib/python*/site-packages/*spanhouse*.pth $(@D)/lib/python3.14/site-packages
	@touch $@

.PHONY: test-engines
test-engines: export PYTHONDONTWRITEBYTECODE :=
test-engines: $(TOOLS) $(ENGINE_STAMPS) $(VENV)/engines/python/.installed ## Test on ClickHouse 26.3, 26.9 and the newest release of chdb-core, and upgrades between them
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
