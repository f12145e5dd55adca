# Quorate. "make" alone shows what there is.

SHELL       := /bin/sh
GO          ?= go
PREFIX      ?= /usr
SYSCONFDIR  ?= /etc
DESTDIR     ?=
COMPAT_DIR  ?= $(PREFIX)/sbin
VERSION     ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)
STATICCHECK ?= honnef.co/go/tools/cmd/staticcheck@v0.8.2
LDFLAGS      = -s -w -X github.com/quorate/quorate/crm/base/version.Version=$(VERSION)
export CGO_ENABLED = 0

# Names under which crm answers as the tools that agents and administrators know.
COMPAT = attrd_updater cibadmin corosync-cfgtool corosync-cmapctl corosync-quorumtool crm_attribute crm_diff crm_error crm_failcount crm_master crm_mon crm_node crm_report crm_resource crm_rule crm_shadow \
         crm_simulate crm_standby crm_ticket crm_verify fence_disk crmadmin ha_logger iso8601 pacemakerd stonith_admin \
         pacemaker-based pacemaker-controld pacemaker-fenced pacemaker-schedulerd

.DEFAULT_GOAL := help
.PHONY: help help-all build cross demo quick lab test test-strict test-lab lab-all test-services test-bundles test-bundle-db test-remotes test-guest test-sites test-cloud test-machines test-migrate test-manual test-twin test-tools test-pcs test-packages test-upgrade test-web test-endian check vet lint vuln race fuzz sim sim-mutants fidelity bench bench-policy install uninstall dist clean

USUAL = build demo quick test check lint lab sim bench install uninstall dist clean
# list prints the targets whose names match a pattern, each with the text behind its "##".
list = awk -F':.*\#\# ' '/^($(1)):.*\#\# / { printf "  %-15s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

help:
	@echo "Quorate $(VERSION): the usual targets"
	@$(foreach target,$(USUAL),$(call list,$(target));)
	@echo '"make help-all" lists all of them, and docs/contributing.md says how to work on the code.'

help-all:
	@$(call list,[a-z-]*)

build: ## bin/quorated, bin/crm and the compatibility names
	@mkdir -p bin
	$(GO) build -trimpath -ldflags '$(LDFLAGS)' -o bin/ ./cmd/...
	@for n in $(COMPAT); do ln -sf crm bin/$$n; done
	@bin/crm --manuals bin/man && cp cmd/packaging/quorated.8 bin/man/
	@sh agents/fallback/assemble.sh bin/resource.d

CROSS ?= arm64 arm ppc64le s390x 386

cross: ## compile the programs for the processors in CROSS, into bin/linux-ARCH/; CROSS_FLAGS go to the compiler
	@for arch in $(CROSS); do \
	    echo "linux/$$arch"; \
	    GOARCH=$$arch $(GO) build -trimpath $(CROSS_FLAGS) -ldflags '$(LDFLAGS)' -o bin/linux-$$arch/ ./cmd/... || exit 1; \
	done

demo: build ## three nodes on loopback, a failover to watch (no root, under a minute); KEEP=1 leaves it running
	@bin/quorate-lab demo $(if $(KEEP),--keep)

SINCE ?= HEAD

quick: ## for the edit loop: the short tests of the packages that differ from SINCE (default HEAD), and those of imports and docs
	@git rev-parse --verify --quiet '$(SINCE)^{commit}' >/dev/null || { echo "SINCE=$(SINCE) names no commit" >&2; exit 2; }
	@changed=$$({ git diff --name-only --no-renames '$(SINCE)' --; git ls-files --others --exclude-standard; } | grep -v '^\.' | sed 's|/testdata/.*|/testdata|' | \
	    while read -r path; do \
	        while path=$$(dirname "$$path"); [ "$$path" != . ]; do if ls "$$path"/*.go >/dev/null 2>&1; then echo "./$$path"; break; fi; done; \
	    done | sort -u); \
	$(GO) test -short ./cmd $$changed

test: ## everything that needs no root and no extra package: about 7 minutes on two cores; a package times out after 20 minutes
	$(GO) test -timeout 20m ./...

test-strict: ## the same, and a skip fails unless .ci/skips.txt expects it
	$(GO) test -timeout 20m -json ./... | .ci/skips

lab: ## one of the labs, such as LAB=services for test-services; alone it lists them
	@$(if $(LAB),$(MAKE) --no-print-directory test-$(LAB),$(call list,test-[a-z-]*) | sed '/test-strict/d; s/test-/LAB=/')

test-lab: build ## namespaces, real agents, faults: needs root and iproute2
	bin/quorate-lab run

lab-all: build ## every case of the lab with NODES (default 5) machines, SEEDS (default 3) times, with a report; goes on where it was stopped
	@GO='$(GO)' sh .ci/clock || echo "the cases with wrong clocks are skipped"
	bin/quorate-lab all $(foreach n,$(or $(NODES),5),--nodes $(n)) --seeds $(or $(SEEDS),3) $(if $(HOLD),--hold $(HOLD)) $(CASES)

test-services: build ## databases and web servers under Debian's agents on two and three machines, through faults: needs root (SHORT=1: the short form)
	@python3 .ci/services/test_judge.py
	@.ci/services/run $(if $(SHORT),--short) $(SERVICES)

test-bundles: build ## the guide to containers with Debian's podman, and faults: needs root (CASES="kill power-off")
	@.ci/services/bundles.py $(CASES)

test-bundle-db: build ## the guide to a database in a bundle, with Debian's podman and redis, and faults: needs root (CASES="pause cable")
	@.ci/services/bundledb.py $(CASES)

test-remotes: build ## the guides to a remote node and a guest with PostgreSQL, and faults: needs root
	@.ci/services/remotes.py
	@.ci/services/remotepair.py
	@.ci/services/guests.py

test-guest: build ## a guest node in a real virtual machine, with libvirt and an emulated processor, and faults: needs root and an idle host
	@.ci/services/linuxguest.py $(CASES)

test-sites: build ## the guide to two sites with Debian 13's booth and an arbitrator, and faults: needs root (CASES="lose-site cold-start")
	@.ci/services/sites.py $(CASES)

test-cloud: build ## fencing by Debian's fence_aws through a proxy, against a mock of EC2: needs root
	@.ci/services/cloud.py $(CASES)

test-manual: build ## follows the tour and the guides on machines of namespaces: needs root, and the packages that test-services installs (PAGES=libvirt: a real guest)
	@.ci/services/manual.py $(PAGES)

test-migrate: build ## real Pacemaker 2.1 and 3.0 moved to Quorate and back, with a fault at each step: needs root; goes on where it was stopped (SHORT=1: one round trip)
	@python3 -B .ci/migrate/test_judge.py
	@.ci/migrate/run $(if $(SHORT),--short) $(if $(SPREAD),--spread) $(if $(JOBS),--jobs $(JOBS)) $(CASES)

# Pacemaker is that of this machine's Debian, unpacked beside it, or with PEER_ROOT=DIR that of a root such as .ci/debian-root makes.
TWIN ?= $(if $(SHORT),control short)

test-twin: build ## the same scenarios on Pacemaker and on Quorate, compared: needs root (SHORT=1: the short form; TWIN=1-200: generated ones)
	@$(if $(PEER_ROOT),.ci/in-root $(PEER_ROOT),.ci/with-pacemaker) bin/quorate-lab twin $(TWIN)

test-machines: ## the packages on emulated machines with DRBD, NFS, LVM and watchdogs: needs root and an idle host (CASES="power:panic disk")
	@$(MAKE) --no-print-directory dist DIST_ARCHS= >/dev/null
	@python3 .ci/machines/test_counts.py
	@GO='$(GO)' .ci/machines/run.py $(CASES)

# Released versions: each stays upgradable for good. Add the commit, and run .ci/release-state COMMIT.
RELEASES = e06aad3 f22d065 64629e7a

test-web: build ## the page of "crm web" in a real Chromium, with three daemons on loopback; SHOTS=DIR leaves screenshots there
	@SHOTS='$(SHOTS)' GO='$(GO)' sh .ci/web

test-endian: ## the tests of the storage on a big-endian processor, s390x under qemu-user, which root gets installed
	@GO='$(GO)' .ci/endian

# ROOTS are root file systems of Debian 12 and 13, as ".ci/debian-root bookworm pcs" and ".ci/debian-root trixie pcs" print them. They are not changed.
ROOTS ?= $(error name root file systems with ROOTS="DIR ...": docs/operating/pcs.md says how to make them)

test-tools: build ## the tools' options and XML against Pacemaker's help and API schemas, and their answers on running clusters: needs root, xmllint, and ROOTS="DIR ..."
	@for root in $(ROOTS); do \
	    as=3.0; ! grep -q '^12' $$root/etc/debian_version || as=2.1; \
	    .ci/tools -root $$root -as $$as options && .ci/tools -root $$root -as $$as schemas || exit 1; \
	done
	@root=$$(.ci/api-schemas) && .ci/tools -root $$root -as none schemas
	@.ci/tools live

test-pcs: build ## Debian's pcs on a file and on three nodes, and Ansible's modules that call it, without Pacemaker: needs root, and ROOTS="DIR ..."
	@for root in $(ROOTS); do .ci/overlay $$root /src/.ci/pcs/run && .ci/pcs/with-ansible $$root /src/.ci/pcs/run ansible || exit 1; done

test-packages: dist ## install the packages with apt and rpm, beside Pacemaker and in its place, and start and stop the node by pcs: needs root, a mirror, and ROOTS="DIR ..."
	@for root in $(ROOTS); do NETWORK=1 .ci/overlay $$root /src/.ci/packages && .ci/pcs/units $$root || exit 1; done

test-upgrade: build ## three nodes of each release, exchanged node by node to this version, back and again, under load (no root)
	@GO="$(GO)" sh .ci/releases $(RELEASES)
	@GO="$(GO)" sh .ci/promise $(RELEASES)
	bin/quorate-lab upgrade bin/releases

check: vet lint test race ## what must pass before a commit

vet:
	@fmt=$$(gofmt -l $$(git ls-files '*.go')); if [ -n "$$fmt" ]; then echo "gofmt would change:"; echo "$$fmt"; exit 1; fi
	$(GO) vet ./...

# Code that is older than this commit gets no pass of the further linters.
LINT_SINCE = f22d065

lint: ## staticcheck; on new code also errcheck, errorlint, exhaustive, shellcheck, ruff, mypy, eslint and tsc (needs python3 and micromamba)
	$(GO) run $(STATICCHECK) ./...
	@GO='$(GO)' .ci/lint/run $(LINT_SINCE)

vuln: ## known vulnerabilities in what go.mod pins; VULNDB=latest, a folder or a URL takes a newer database
	@GO='$(GO)' VULNDB='$(VULNDB)' sh .ci/vuln

race: ## the race detector over the packages with goroutines (needs a C compiler)
	CGO_ENABLED=1 $(GO) test -race ./transport/... ./agents/... ./crm/store/... ./crm/api/... ./crm/server/... ./crm/daemon/... ./crm/audit/...

# Not in .ci/run: what chance finds must not decide whether a commit passes. The gate runs the seeds and all that was found.
fuzz: ## every fuzz target for FUZZTIME (default 10s) each
	@FUZZTIME=$${FUZZTIME:-10s} sh .ci/fuzz

sim: ## the simulation with random faults for HOURS cluster-hours (default 10) on all cores; FROM=SEED chooses the seeds
	@mkdir -p bin
	@$(GO) test -c -o bin/simtest ./crm/lab/simtest
	@cd crm/lab/simtest && ../../../bin/simtest -test.run '^TestHours$$' -test.timeout 0 -hours $(or $(HOURS),10) -from $(or $(FROM),0)

sim-mutants: ## builds with one deliberate fault each: the simulation has to find every one within two minutes
	@sh .ci/mutants

fidelity: build ## compares decisions with Pacemaker's scheduler corpus in ../shared; says so if there is none
	@sh .ci/fidelity

bench: ## the benchmarks of all packages
	$(GO) test -run '^$$' -bench . -benchmem ./...

bench-policy: ## the policy engine's table of docs/performance.md, on one core
	$(GO) test ./crm/policy -run '^$$' -bench 'Decide$$|DecideMix|Execute|ReadXML' -benchtime 1s -cpu 1 -timeout 30m

# Both work after "make build" without Go, so also by sudo.
install: ## after "make build"; DESTDIR, PREFIX, SYSCONFDIR and COMPAT_DIR are honoured
	@DESTDIR='$(DESTDIR)' PREFIX='$(PREFIX)' SYSCONFDIR='$(SYSCONFDIR)' COMPAT_DIR='$(COMPAT_DIR)' sh cmd/packaging/install.sh install

uninstall: ## remove what "make install" put there, with the same settings; keys and state stay
	@DESTDIR='$(DESTDIR)' PREFIX='$(PREFIX)' SYSCONFDIR='$(SYSCONFDIR)' COMPAT_DIR='$(COMPAT_DIR)' sh cmd/packaging/install.sh uninstall

DIST_ARCHS ?= $(filter-out $(shell $(GO) env GOARCH),arm64)

dist: build ## packages (deb, rpm, tar), checksums and a bill of materials in dist/, and for DIST_ARCHS (arm64) in dist/ARCH/; KEY=FILE signs them
	@$(MAKE) --no-print-directory cross CROSS='$(DIST_ARCHS)' VERSION='$(VERSION)'
	@for arch in $(DIST_ARCHS); do \
	    GO='$(GO)' VERSION='$(VERSION)' KEY='$(KEY)' DIST_ARCH=$$arch PROGRAMS=bin/linux-$$arch sh .ci/dist && \
	    rm -rf bin/linux-$$arch/dist && mv dist bin/linux-$$arch/dist || exit 1; \
	done
	@GO='$(GO)' VERSION='$(VERSION)' KEY='$(KEY)' sh .ci/dist
	@for arch in $(DIST_ARCHS); do mv bin/linux-$$arch/dist dist/$$arch || exit 1; done

clean: ## remove what build made
	rm -rf bin dist
