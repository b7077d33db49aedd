---
# etcd reads this file only while it has no data.
- name: Name the peers for the first start of etcd
  ansible.builtin.copy:
    content: |
      ETCD_INITIAL_CLUSTER={{ _haagent_etcd_peers.split() | join(',') }}
      ETCD_INITIAL_CLUSTER_STATE=new
      {% if _haagent_recovery.number %}
      ETCD_INITIAL_CLUSTER_TOKEN={{ _haagent_recovery.token }}
      {% endif %}
    dest: /etc/haagent/etcd-initial.env
    mode: "0644"
  when: not _haagent_host.has_etcd_data

# The start ends only with a quorum, so it must not block the other hosts.
- name: Start etcd
  ansible.builtin.systemd:
    name: etcd
    state: started
    enabled: true
    daemon_reload: "{{ 'etcd' in _haagent_host.unapplied }}"
    no_block: true

- name: Record the start of etcd
  ansible.builtin.file:
    path: "{{ _haagent_state_dir }}/etcd.applied"
    state: touch
    mode: "0600"
  when: not (_haagent_host.has_etcd_data and 'etcd' in _haagent_host.active)

# An interrupted run may have left a learner, which answers only requests for its status.
- name: Wait for the quorum of etcd # noqa: risky-shell-pipe
  ansible.builtin.shell: >-
    {{ _haagent_etcdctl }} endpoint status | grep -o ', false, true, ' || {{ _haagent_etcdctl }} endpoint health
  register: _haagent_etcd_health
  until: _haagent_etcd_health.rc == 0
  retries: 15
  delay: 2
  changed_when: false
  ignore_errors: true

- name: Report that etcd has no quorum
  ansible.builtin.fail:
    msg: >-
      etcd has no quorum. Read 'journalctl -u etcd', check that the hosts reach each other on the ports
      {{ _haagent_ports.etcd }} and {{ _haagent_ports.etcd_peer }}, and run the playbook again.
  when: _haagent_etcd_health is failed
