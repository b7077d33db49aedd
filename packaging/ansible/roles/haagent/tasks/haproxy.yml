---
- name: Generate the configuration of HAProxy
  ansible.builtin.command: >-
    {{ _haagent_ctl }} haproxy-config
    --write-port {{ _haagent_ports.write }} --read-port {{ _haagent_ports.read }} --stats-port {{ _haagent_ports.stats }}
    {{ '--direct-port ' ~ _haagent_ports.direct if haagent_pgbouncer | bool else '' }}
  register: _haagent_haproxy_config
  changed_when: false
  check_mode: false

- name: Configure HAProxy
  ansible.builtin.template:
    src: haproxy.cfg.j2
    dest: /etc/haproxy/haproxy.cfg
    mode: "0644"
    validate: haproxy -c -f %s
    backup: "{{ 'haproxy' not in _haagent_host.applied }}"
  notify: Reload HAProxy

# PGDG's package sets the mode of this directory to 0700 at each boot, and its owner to haproxy. The master process runs
# as root, but SELinux does not let it override the permissions.
- name: Let HAProxy create its socket, and the agent reach it
  ansible.builtin.copy:
    content: "a+ /var/lib/haproxy - - - - user:root:rwx,user:postgres:--x,mask::rwx\n"
    dest: /etc/tmpfiles.d/haproxy_haagent.conf
    mode: "0644"
    validate: systemd-tmpfiles --create %s
  when: ansible_facts.os_family == 'RedHat'

- name: Enable HAProxy
  ansible.builtin.systemd:
    name: haproxy
    enabled: true
  register: _haagent_service
  changed_when: >-
    _haagent_service is changed or _haagent_ca_installed is changed
    or 'haproxy' in _haagent_host.unapplied or 'haproxy' not in _haagent_host.active
  notify: Reload HAProxy

- name: Apply the settings of HAProxy
  ansible.builtin.meta: flush_handlers
