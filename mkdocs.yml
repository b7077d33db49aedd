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

# Every page for users must be listed here, and every page for contributors in docs/develop/index.md. The hooks check
# that, and add the pages in the root of the repository and beside the examples.
nav:
  - Home: index.md
  - Start:
      - Overview and demo: start/overview.md
      - Installation: start/installation.md
      - Create a cluster: start/new-cluster.md
      - Adopt one server: start/one-server.md
      - Ansible tutorial: start/tutorial.md
      - Build a cluster by hand: start/manual-setup.md
      - Containers: start/containers.md
  - From Patroni:
      - Migrate from Patroni: from-patroni/migration.md
      - Differences: from-patroni/differences.md
      - Comparison under faults: from-patroni/comparison.md
  - Deploy:
      - Ansible: deploy/ansible.md
      - Kubernetes with Helm: deploy/kubernetes.md
      - Examples:
          - Install an example: deploy/examples.md
          - HAProxy and Keepalived: deploy/examples/haproxy-keepalived.md
          - Strict synchronous replication: deploy/examples/synchronous.md
          - PgBouncer and pgBackRest: deploy/examples/pgbouncer-pgbackrest.md
          - Consul and a floating IP address: deploy/examples/consul-floating-ip.md
          - TLS everywhere: deploy/examples/tls.md
  - Clients:
      - Choose a route: clients/routes.md
      - Connect applications: clients/applications.md
      - HAProxy: clients/haproxy.md
      - PgBouncer: clients/pgbouncer.md
      - Floating IP address: clients/floating-ip.md
  - Configure:
      - Configuration files: configure/configuration-files.md
      - PostgreSQL parameters: configure/postgresql-parameters.md
      - etcd: configure/etcd.md
      - Consul: configure/consul.md
      - ZooKeeper: configure/zookeeper.md
      - Kubernetes: configure/kubernetes.md
      - Security: configure/security.md
      - Move a cluster to TLS: configure/move-to-tls.md
      - Callbacks and custom methods: configure/scripts.md
  - Failures:
      - Guarantees and limitations: failures/guarantees.md
      - Automatic failover: failures/failover.md
      - Choose a replication mode: failures/synchronous-replication.md
      - Early takeover: failures/early-takeover.md
      - Replication slots: failures/replication-slots.md
      - Several data centers: failures/sites.md
      - Standby clusters: failures/standby-clusters.md
      - DCS outages: failures/dcs-outages.md
      - Lost quorum: failures/lost-quorum.md
  - Maintain:
      - Routine operations: maintain/operations.md
      - Change the hosts: maintain/hosts.md
      - Rollouts and host maintenance: maintain/rollouts.md
      - Backups: maintain/backup.md
      - Restore a table or the cluster: maintain/point-in-time-restore.md
      - Other restores: maintain/restore.md
      - Major upgrades: maintain/major-upgrade.md
      - Change the DCS: maintain/change-dcs.md
  - Diagnose:
      - Troubleshooting: diagnose/troubleshooting.md
      - Check the cluster with doctor: diagnose/doctor.md
      - Explain decisions: diagnose/why.md
      - Monitoring: diagnose/monitoring.md
      - Events and webhooks: diagnose/events.md
      - Web page: diagnose/web.md
      - Many clusters on one etcd: diagnose/fleet.md
  - Reference:
      - Settings: reference/settings.md
      - haagentctl: reference/haagentctl.md
      - REST API: reference/rest-api.md
      - Metrics: reference/metrics.md
      - Logging: reference/logs.md
      - Findings: reference/findings.md
      - Limits: reference/limits.md
      - Versions: reference/versions.md
      - Benchmarks: reference/benchmarks.md
      - Glossary: reference/glossary.md
      - Changelog: CHANGELOG.md
      - Report a vulnerability: SECURITY.md
  - Develop: develop/index.md
