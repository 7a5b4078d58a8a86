# The commands of the project. `make help` lists them.
SHELL := /bin/bash
CARGO := cargo
TARGET := $(or $(CARGO_TARGET_DIR),target)
ARGS ?=

# What is run here and what is tested is one build: the same profile, and the same features.
PROGRAMS := wcdn-dev wcdn-node wcdn-control-plane wcdn
TRIED := --locked --features wcdn-dev/as-tested

# With huge pages, where Linux has them, the compiler is quicker: its tables are gigabytes.
COMPILE := $(if $(wildcard /sys/kernel/mm/transparent_hugepage),MALLOC_CONF=thp:always )$(CARGO)

# Lints and documentation see the crates through one program, so that each is checked once for both.
LINTED := RUSTC_WORKSPACE_WRAPPER=clippy-driver CLIPPY_ARGS=-Dwarnings RUSTDOCFLAGS=-Dwarnings

.DEFAULT_GOAL := help
.PHONY: help dashboard run build test upgrade check bench fuzz release cargo-is-here

help: ## list the commands
	@grep -E '^[a-z]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/^([a-z]+):.*## /  make \1\t/' | expand -t 16

cargo-is-here:
	@command -v $(CARGO) >/dev/null || { echo "cargo is missing; install Rust with rustup (https://rustup.rs) or your distribution's package"; exit 1; }

# The control plane takes the pages in that are there when it is built; without Node it has none.
dashboard: ## build the web pages of the control plane
	@dashboard/scripts/make build

run: cargo-is-here dashboard ## build, and run three regions and a Walrus here; ARGS="--help" lists options
	@scripts/estimate
	$(COMPILE) build $(TRIED) $(PROGRAMS:%=-p %)
	@scripts/link-programs $(PROGRAMS)
	@exec "$(TARGET)/debug/wcdn-dev" $(ARGS)

build: cargo-is-here dashboard ## build the programs as they are installed, into target/release
	$(COMPILE) build --release --locked $(PROGRAMS:%=-p %)

# Many tests wait for something, so more of them run than there are cores.
test: export RUST_TEST_THREADS ?= $(shell echo $$((3 * $$(getconf _NPROCESSORS_ONLN))))
# Properties are tried with the same cases each time; `make fuzz` makes up others.
test: export PROPTEST_RNG_SEED ?= 1
test: cargo-is-here ## install what tests need, and run all of them; ARGS=purge runs what is about purges
	@scripts/install test
	@dashboard/scripts/make build $(if $(ARGS),,--needed)
	$(if $(ARGS),,@dashboard/scripts/make test)
	$(COMPILE) build $(TRIED) --workspace --tests $(PROGRAMS:%=--bin %)
	$(CARGO) test $(TRIED) --workspace $(ARGS)
	$(CARGO) test $(TRIED) --workspace --features wcdn-daemon/otlp --test otlp $(ARGS)

upgrade: cargo-is-here ## replace the programs of an older commit while viewers ask for blobs; FROM=<commit>
	@scripts/install test
	CARGO="$(CARGO)" scripts/upgrade "$(FROM)"
	$(COMPILE) build $(TRIED) --workspace --tests $(PROGRAMS:%=--bin %)
	WCDN_OLDER="$(abspath $(TARGET))/upgrade/older" \
	$(CARGO) test $(TRIED) --workspace --test deploy -- --ignored --nocapture an_older_version

check: cargo-is-here ## formatting, lints, docs, file lengths
	$(CARGO) fmt --all --check
	@scripts/file-lengths
	@dashboard/scripts/make check --needed
	@python3 libs/python/generate.py --check
	$(LINTED) $(COMPILE) check $(TRIED) --workspace --features wcdn-daemon/otlp --all-targets
	$(LINTED) $(COMPILE) doc $(TRIED) --workspace --features wcdn-daemon/otlp --no-deps

bench: cargo-is-here ## micro benches, the edge beside other caches, and what was promised
	@scripts/install bench
	$(COMPILE) bench --locked -p wcdn-bench
	$(COMPILE) build --release --locked -p wcdn-node -p wcdn-control-plane -p wcdn-bench
	"$(TARGET)/release/wcdn-bench" $(ARGS)

# First what the coverage leads to, FUZZ_SECONDS for each target. Then the properties, which are tests like
# any other; what they may reject grows with the cases.
fuzz: cargo-is-here ## bytes that break parsers: libFuzzer for FUZZ_SECONDS each, then properties
	@scripts/fuzz
	PROPTEST_CASES=$${PROPTEST_CASES:-20000} PROPTEST_MAX_GLOBAL_REJECTS=1000000 \
	$(CARGO) test --locked --release --no-fail-fast --lib -p wcdn-proto -p wcdn-walrus -p wcdn-ipfs -p wcdn-site -p wcdn-gossip -p wcdn-daemon -p wcdn-node -p wcdn-control-plane
	PROPTEST_CASES=$${PROPTEST_CASES:-20000} $(CARGO) test --locked --release --no-fail-fast --bins -p wcdn
	PROPTEST_CASES=$${PROPTEST_CASES:-20000} $(CARGO) test --locked --release --no-fail-fast --tests -p wcdn-encoding

release: cargo-is-here dashboard ## archives, packages, images and the chart of this commit; ARGS="--arch arm64" for another machine
	@scripts/install release
	scripts/release $(ARGS)
