# On a fresh machine with Python 3.14 and make, `make demo` and `make test` each do all the set-up they need.
# Set-up talks on standard error, so that `make demo DEMO_ARGS=--json` prints one JSON object and nothing else.

# Ray has no build for a newer Python yet.
PYTHON ?= python$(shell cat .python-version)
VENV ?= .venv
DEMO_ARGS ?=
TEST_ARGS ?=
# The number of test files that run side by side: one more than two cores, as tests of Ray wait.
# The quick tests hardly wait, and each process spends half a minute on imports.
TEST_JOBS ?= $(if $(filter test newest,$@),2,3)
# Its hash chooses the share of the slow tests that CI runs, so that all are reached over time.
COMMIT ?= $(shell git rev-parse HEAD)
BENCH_ARGS ?=

BIN := $(VENV)/bin
PACKAGES := agents games runners topology

# Many containers set this. Each process, so each player on Ray, would then compile Ray and torch anew: four times as long a start.
unexport PYTHONDONTWRITEBYTECODE

.DELETE_ON_ERROR:
.NOTPARALLEL:
.PHONY: help demo test test-capabilities test-slow test-all newest lint format types bench docs release install install-dev lock clean

help: ## what can be made
	@grep -hE '^[a-z-]+:.*## ' Makefile | sed -E 's/^([a-z-]+):.*## /  make \1\t/' | expand -t 26
	@echo 'Variables: PYTHON, VENV, DEMO_ARGS, TEST_ARGS, BENCH_ARGS, TEST_JOBS, COMMIT; NASHGOSSIP_DATA is a folder to look for data in first.'

demo: $(VENV)/.package ## ten Ray actors with two kinds of models gossip asynchronously on real digits
	@$(BIN)/nashgossip run mixed-models --report $(DEMO_ARGS)
	@printf '\nNext, try the Python example in README.md, or play a table:\n' >&2
	@echo '  $(BIN)/nashgossip run examples/clinics/patients.csv --label diagnosis --player clinic' >&2

test: $(VENV)/.dev ## the quick tests, which cover every module
	@$(BIN)/pytest -n $(TEST_JOBS) --dist loadfile -m "not slow" $(TEST_ARGS)

test-capabilities: $(VENV)/.dev $(VENV)/.encoder ## the slow tests of .ci/run: those of most capabilities, and a share of the others
	@$(BIN)/pytest -n $(TEST_JOBS) --dist loadfile -m "capability or share" --share-of=$(COMMIT) $(TEST_ARGS)

test-slow: $(VENV)/.dev $(VENV)/.encoder ## all slow tests
	@$(BIN)/pytest -n $(TEST_JOBS) --dist loadfile -m "slow and not exhaustive" $(TEST_ARGS)

test-all: $(VENV)/.dev $(VENV)/.encoder ## the quick, slow and exhaustive tests; required before a release
	@$(BIN)/pytest -n $(TEST_JOBS) --dist loadfile $(TEST_ARGS)

newest: ## the quick tests with the newest versions that pip finds
	@$(PYTHON) -m venv --clear $(VENV)-newest
	@$(VENV)-newest/bin/python -m pip install --quiet --no-compile --editable '.[dev]' >&2
	$(call link,$(VENV)-newest)
	@$(VENV)-newest/bin/pytest -n $(TEST_JOBS) --dist loadfile -m "not slow" $(TEST_ARGS)

lint: types ## ruff, and mypy --strict on the package
	@$(BIN)/ruff check .
	@$(BIN)/ruff format --check .

types: $(VENV)/.dev $(VENV)/.stubs ## mypy --strict alone
	@PYTHONPATH=$(VENV)/stubs MYPYPATH=$(VENV)/linked $(BIN)/mypy --strict -p nashgossip

format: $(VENV)/.dev ## let ruff mend what it can
	@$(BIN)/ruff check --fix .
	@$(BIN)/ruff format .

bench: $(VENV)/.package ## speed, beside a raw limit measured in the same run
	@$(BIN)/python benchmarks/timing/foundation.py $(BENCH_ARGS)

docs: $(VENV)/.dev ## the documentation site, into site/; a warning is an error
	@$(BIN)/python -m sphinx -W --keep-going -q -j auto -b html -d site/.doctrees docs site/html
	@echo 'Open site/html/index.html' >&2

release: $(VENV)/.dev ## record what a version promises, NAME=0.3.0, so that later ones keep it
	@$(BIN)/python tests/releases/record.py $(NAME)

install: $(VENV)/.package ## link the package into .venv, with what it needs to run

install-dev: $(VENV)/.dev ## the same with all extras

lock: ## write constraints.txt anew from the newest versions that fit together
	@rm -rf build nashgossip.egg-info
	@set -e; fresh=$$(mktemp -d); trap 'rm -rf "$$fresh"' EXIT; \
	$(PYTHON) -m venv "$$fresh/venv"; \
	"$$fresh/venv/bin/python" -m pip install '.[dev,mlflow,wandb]' >&2; \
	"$$fresh/venv/bin/python" -m pip freeze --all --exclude pip --exclude nashgossip >"$$fresh/all"; \
	{ echo '# Exact versions, tested together: pip install -c constraints.txt ".[dev]". Written by `make lock`.'; \
	  sed -E 's/\+[A-Za-z0-9.]+$$//' "$$fresh/all" | grep -viE '^(cuda|nvidia|triton)'; } >"$$fresh/lock"; \
	cp "$$fresh/lock" constraints.txt
	@rm -rf build nashgossip.egg-info

clean: ## remove the environment, builds and caches; runs/ stays
	rm -rf $(VENV) $(VENV)-newest build dist site docs/gallery docs/reference/packages nashgossip.egg-info .hypothesis .mypy_cache .pytest_cache .ruff_cache
	find $(PACKAGES) tests -name __pycache__ -prune -exec rm -rf {} +

# Set-up. Stamps in $(VENV) say what is there already, so that a second call has nothing to do.

$(BIN)/pip:
	@command -v $(PYTHON) >/dev/null || { \
	echo "no $(PYTHON) here; nashgossip needs Python 3.14: make PYTHON=/path/to/python3 $(MAKECMDGOALS)" >&2; exit 1; }
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 14))' || { \
	echo "nashgossip needs Python 3.14, but $(PYTHON) is $$($(PYTHON) --version 2>&1);" \
	"name another one: make PYTHON=python3.14 $(MAKECMDGOALS)" >&2; exit 1; }
	@$(PYTHON) -m venv $(VENV) >&2 || { \
	echo "$(PYTHON) could not make $(VENV); Debian and Ubuntu keep what is missing in the package python3-venv" >&2; exit 1; }

# Ray has no source package, so pip's index knows whether it runs here. If the index does not answer, pip reports that.
$(VENV)/.ray: constraints.txt | $(BIN)/pip
	@pinned=$$(sed -n 's/^ray==//p' constraints.txt); \
	versions() { PIP_QUIET=0 $(BIN)/python -m pip index versions --retries 0 "$$1" 2>/dev/null | grep '^Available versions'; }; \
	if ! versions ray | tr ' ,' '\n\n' | grep -qxF "$$pinned" && versions pip >/dev/null; then \
	here=$$($(BIN)/python -c 'import platform as p; print("Python", p.python_version(), "on", p.system(), p.machine())'); \
	echo "nashgossip needs Ray $$pinned, but pip's index has no wheel of it for $$here. If this Python is very new, use an" \
	"older one: make clean; make PYTHON=python3.14 $(MAKECMDGOALS). On an Intel Mac or on Alpine Linux, use a Debian" \
	"or Ubuntu container." >&2; exit 1; fi
	@touch $@

# Folders and first file of the package under the names by which they are imported. Without them a program that lies
# beside a clone called `nashgossip` would import that folder, and mypy would find nothing. $1 is the environment.
define link
	@mkdir -p $1/linked/nashgossip
	@ln -sfn $(addprefix $(abspath .)/,$(PACKAGES) runners/top/__init__.py) $1/linked/nashgossip/
	@echo '$(abspath $1)/linked' >"$$($1/bin/python -c 'import sysconfig; print(sysconfig.get_path("purelib"))')/nashgossip-linked.pth"
endef

# The package is linked, not copied: an edit is in force at once. Each of the two resolves all dependencies once, and
# compiles none of their 20,000 modules: Python does that with those that are imported.
$(VENV)/.package: pyproject.toml constraints.txt | $(VENV)/.ray
	@echo 'Installing nashgossip and what it needs into $(VENV): a minute or two' >&2
	@$(BIN)/python -m pip install --quiet --no-compile --constraint constraints.txt --editable . >&2
	$(call link,$(VENV))
	@touch $@

$(VENV)/.dev: pyproject.toml constraints.txt | $(VENV)/.ray
	@echo 'Installing nashgossip with all extras into $(VENV): a few minutes. With CUDA, torch is a large download; see README.md' >&2
	@$(BIN)/python -m pip install --quiet --no-compile --constraint constraints.txt --editable '.[dev]' >&2
	$(call link,$(VENV))
	@touch $(VENV)/.package $@

# Only mypy sees this NumPy. With the annotations of NumPy 2.6, it would need a quarter of an hour.
$(VENV)/.stubs: | $(BIN)/pip
	@$(BIN)/python -m pip install --quiet --no-compile --no-deps --upgrade --target $(VENV)/stubs numpy==2.5.5 >&2
	@touch $@

$(VENV)/.encoder: tests/tools/cache_encoder.py | $(VENV)/.dev
	@echo 'Downloading the sentence encoder and the language model that slow tests need: 0.5 GB' >&2
	@$(BIN)/python tests/tools/cache_encoder.py >&2
	@touch $@
