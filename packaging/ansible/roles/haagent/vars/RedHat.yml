---
# The names and paths are those of the PostgreSQL project's repository (PGDG).
_haagent_home: /var/lib/pgsql
_haagent_bin_dir: /usr/pgsql-{{ _haagent_version }}/bin
_haagent_default_version: 17
_haagent_server_packages: "{{ ['postgresql'] | product(_haagent_versions, ['-server', '-contrib']) | map('join') | list }}"
_haagent_etcd_packages: [etcd]
_haagent_package_pattern: haagent-[0-9]*.{{ ansible_facts.architecture }}.rpm
_haagent_unpack_command: rpm2cpio haagent.rpm | cpio --extract --make-directories
# The package's log directory belongs to another user, so PgBouncer logs only to the journal.
_haagent_pgbouncer_log: ""
