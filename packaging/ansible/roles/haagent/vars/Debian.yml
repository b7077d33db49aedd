---
_haagent_home: /var/lib/postgresql
_haagent_bin_dir: /usr/lib/postgresql/{{ _haagent_version }}/bin
_haagent_default_version: >-
  {{ {'bookworm': 15, 'jammy': 14, 'noble': 16, 'resolute': 18}[ansible_facts.distribution_release] | default(17) }}
_haagent_server_packages: "{{ _haagent_versions | map('regex_replace', '^', 'postgresql-') | list }}"
_haagent_etcd_packages: [etcd-server, etcd-client]
_haagent_package_pattern: haagent_*_{{ 'arm64' if ansible_facts.architecture == 'aarch64' else 'amd64' }}.deb
_haagent_unpack_command: dpkg-deb --extract haagent.deb .
_haagent_pgbouncer_log: /var/log/postgresql/pgbouncer.log
