---
- name: Reload systemd
  ansible.builtin.systemd:
    daemon_reload: true

# A reload cannot change PgBouncer's port, or replace the package's default setup, which a reboot may have started.
- name: Reload PgBouncer
  ansible.builtin.systemd:
    name: pgbouncer
    state: "{{ 'reloaded' if _haagent_pgbouncer_listens else 'restarted' }}"
    daemon_reload: true
  vars:
    _haagent_pgbouncer_listens: >-
      {{ _haagent_pgbouncer_applied is defined
         or 'pgbouncer' in _haagent_host.applied and _haagent_ports.pgbouncer | int in _haagent_host.ports }}
  notify: Record the reload of PgBouncer

- name: Record the reload of PgBouncer
  ansible.builtin.file:
    path: "{{ _haagent_state_dir }}/pgbouncer.applied"
    state: touch
    mode: "0600"
  register: _haagent_pgbouncer_applied

- name: Reload the agent
  ansible.builtin.systemd:
    name: haagent
    state: reloaded
    daemon_reload: true
  notify: Record the reload of the agent

- name: Record the reload of the agent
  ansible.builtin.file:
    path: "{{ _haagent_state_dir }}/haagent.applied"
    state: touch
    mode: "0600"

- name: Reload HAProxy
  ansible.builtin.systemd:
    name: haproxy
    state: reloaded
  notify: Record the reload of HAProxy

- name: Record the reload of HAProxy
  ansible.builtin.file:
    path: "{{ _haagent_state_dir }}/haproxy.applied"
    state: touch
    mode: "0600"
