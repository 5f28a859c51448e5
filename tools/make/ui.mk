##@ Web UI and manual

NPM := npm --prefix ui

define GENERATE_API_TYPES
	npm --prefix ui/api-types ci
	$(BIN)/python -m tests.web_page.openapi | npm --prefix ui/api-types run generate
endef

.PHONY: api-types
api-types: $(TOOLS) ## Generate the API types of the web UI from the OpenAPI document
	$(GENERATE_API_TYPES)

.PHONY: api-reference
api-reference: $(TOOLS) ## Record the OpenAPI document and the examples of the API reference from a real server
	$(BIN)/python -m tests.manual.api_reference

.PHONY: node-modules
node-modules: $(TOOLS) ## Install the npm packages of the web UI and the manual
	$(NPM) ci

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
	@test -d ui/node_modules || $(NPM) ci
	@$(NPM) run dev

.PHONY: pictures
pictures: $(TOOLS) ## Take the screenshots for the manual, with data from the demo shop (ten minutes)
	@$(BIN)/python -m tests.web_page.pictures
