##@ More tests

.PHONY: test-scheduled
test-scheduled: $(TOOLS) ## Run the slow tests of CI: the quick ones, those that are due by rotation, and test-changed
	@$(SCHEDULE) ci $(if $(SINCE),--since '$(SINCE)') $(if $(STARTED),--started $(STARTED)) $(ARGS)

.PHONY: test-enumerating
test-enumerating: override ARGS += -m 'slow and enumerates'
test-enumerating: test ## Run the slow tests that go through all tables, endpoints or options, as CI always does

.PHONY: test-durations
test-durations: $(TOOLS) ## Record how long new slow modules take, and which tests read shards; ARGS=--again measures all
	@$(SCHEDULE) record $(ARGS)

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
test-shards: override ARGS += -o testpaths="$(or $(wildcard $(TESTS)),$(error TESTS names no tests: $(TESTS)))"
test-shards: test ## Run the tests of queries and rollups on two shards; TESTS selects directories

.PHONY: test-cluster
test-cluster: $(TOOLS) ## Test on ClickHouse shards with replicas; needs nginx, and Docker, Podman or TEST_CLICKHOUSE_BINARY
	$(BIN)/python -m pytest tests/cluster --timeout=900 -o faulthandler_timeout=880 $(ARGS)

ENGINE_STAMPS := $(foreach name,26.1 26.3 26.9 newest pyarrow,$(VENV)/engines/$(name)/.installed)

# The old engines need pyarrow. The newest one is not pinned, so each run looks for a later release.
.PHONY: $(VENV)/engines/newest/.installed
$(ENGINE_STAMPS): $(VENV)/engines/%/.installed: tests/engines/requirements/%.txt | $(TOOLS)
	@$(PIP_INSTALL) --target $(@D) --only-binary :all: --upgrade -r $<
	@touch $@

.PHONY: test-engines
test-engines: export PYTHONDONTWRITEBYTECODE :=
test-engines: $(TOOLS) $(ENGINE_STAMPS) ## Test on ClickHouse 26.1, 26.3, 26.9 and the newest release of chdb-core, and upgrades between them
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
