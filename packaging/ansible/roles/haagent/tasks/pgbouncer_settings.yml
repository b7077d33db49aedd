---
# The pools shrink before a lower max_connections takes effect, and grow only after a higher one has.
- name: Read the running server's max_connections
  ansible.builtin.command: "{{ _haagent_psql }} -c 'SHOW max_connections'"
  register: _haagent_limit
  changed_when: false
  failed_when: false
  check_mode: false

- name: Write the login rules of PgBouncer
  ansible.builtin.template:
    src: pgbouncer_hba.conf.j2
    dest: /etc/pgbouncer/hba.conf
    owner: postgres
    mode: "0640"
  notify: Reload PgBouncer

- name: Configure PgBouncer
  ansible.builtin.template:
    src: pgbouncer.ini.j2
    dest: /etc/pgbouncer/pgbouncer.ini
    owner: postgres
    mode: "0640"
    backup: "{{ 'pgbouncer' not in _haagent_host.applied }}"
    # PgBouncer has no option to check a file, but it refuses to run as root only after it has accepted the file.
    validate: >-
      sh -c 'grep -vE "^(logfile|user) " "$0" >"$0.check"; output=$(pgbouncer "$0.check" 2>&1); rm "$0.check";
      echo "Check haagent_pgbouncer_settings. $output" >&2; echo "$output" | grep -q "not run as root"' %s
  notify: Reload PgBouncer

- name: Write the users of PgBouncer's console
  ansible.builtin.copy:
    content: |
      {% for name in _haagent_console_users %}
      "{{ name }}" ""
      {% endfor %}
    dest: /etc/pgbouncer/userlist.txt
    owner: postgres
    mode: "0600"
  notify: Reload PgBouncer
