##@ Benchmarks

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
