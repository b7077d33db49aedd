# The documentation site. "./build.sh docs" builds it into artifacts/site.
site_name: HaAgent
site_description: High availability for PostgreSQL, compatible with Patroni
site_dir: artifacts/site
# The site, except for its search, then also works without a web server.
use_directory_urls: false

hooks:
  - eng/mkdocs_hooks.py

theme:
  name: material
  font: false
  icon:
    logo: material/database-sync
  features:
    - navigation.sections
    - navigation.top
    - search.highlight
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: indigo
      toggle: { icon: material/weather-night, name: Switch to dark mode }
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: indigo
      toggle: { icon: material/weather-sunny, name: Switch to light mode }

plugins:
  - search:
      # A search for use_pg_rewind must find postgresql.use_pg_rewind.
      separator: '[\s\-.]+'

extra_css:
  - site.css

markdown_extensions:
  - tables
  - pymdownx.highlight
  - pymdownx.superfences
  - toc:
      permalink: true

# Every page must be listed here. The hooks add the pages in the root of the repository, and expand "adr".
nav:
  - Home: README.md
  - Get started:
      - Overview: overview.md
      - Installation: installation.md
      - Tutorial: tutorial.md
      - Migrate from Patroni: migration.md
      - Compatibility: compatibility.md
      - Containers: containers.md
      - Adopt a Debian server: debian.md
  - Deploy:
      - How clients reach the primary: deployments/overview.md
      - HAProxy and Keepalived: deployments/haproxy-keepalived.md
      - Strict synchronous replication: deployments/synchronous.md
      - PgBouncer and pgBackRest: deployments/pgbouncer-pgbackrest.md
      - Consul and a floating IP address: deployments/consul-floating-ip.md
      - TLS everywhere: deployments/tls.md
  - Operate:
      - Routine operations: operations.md
      - Explain decisions: why.md
      - Troubleshooting: troubleshooting.md
      - Check the cluster with doctor: doctor.md
      - Monitoring: monitoring.md
      - Events and webhooks: events.md
      - Web page: web.md
      - Automatic failover: failover.md
      - Synchronous replication: synchronous-replication.md
      - Replication slots: replication-slots.md
      - Standby clusters: standby-clusters.md
      - Backups: backup.md
      - Restores: restore.md
      - DCS outages: etcd-outages.md
  - Configure:
      - Configuration files: configuration-files.md
      - PostgreSQL parameters: postgresql-parameters.md
      - etcd: etcd.md
      - Consul: consul.md
      - PgBouncer: pgbouncer.md
      - HAProxy: haproxy.md
      - Floating IP address: floating-ip.md
      - Security: security.md
      - Callbacks and custom methods: scripts.md
  - Reference:
      - Settings: settings.md
      - haagentctl: haagentctl.md
      - REST API: rest-api.md
      - Logging: logs.md
      - Decision rules: decisions.md
      - Glossary: glossary.md
      - Changelog: CHANGELOG.md
  - Safety:
      - Guarantees and limitations: safety.md
      - Argument: safety-argument.md
      - Measurements: measurements.md
  - Develop:
      - Contributing: CONTRIBUTING.md
      - Architecture: architecture.md
      - Invariants: invariants.md
      - Simulation: simulation.md
      - Report a vulnerability: SECURITY.md
      - Design decisions: adr
