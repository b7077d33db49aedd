---
# etcd reads this file only while it has no data.
- name: Name the peers for the first start of etcd
  ansible.builtin.copy:
    content: |
      ETCD_INITIAL_CLUSTER={{ _haagent_etcd_peers.split() | join(',') }}
      ETCD_INITIAL_CLUSTER_STATE={{ 'new' if _haagent_etcd_is_new else 'existing' }}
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

# An interrupted run may have left a learner too. Only etcd's leader can promote it, once it has caught up.
- name: Wait for the quorum of etcd, and promote a learner # noqa: risky-shell-pipe
  ansible.builtin.shell: |
    {% for name in _haagent_with_etcd_data + _haagent_etcd_members | difference(_haagent_with_etcd_data) if not _haagent_etcd_is_new %}
    ctl="{{ _haagent_etcdctl }} --command-timeout 2s --endpoints https://{{ _haagent_hosts[name].address }}:{{ _haagent_ports.etcd }}"
    if [ -z "$found" ] && $ctl endpoint status | grep -qE ', true, false, '; then
      found=yes
      $ctl member list | grep ', {{ inventory_hostname }}, .*, true$' | cut -d, -f1 | xargs -r $ctl member promote || exit 1
    fi
    {% endfor %}
    {{ _haagent_etcdctl }} endpoint health
  register: _haagent_etcd_health
  until: _haagent_etcd_health.rc == 0
  retries: 15
  delay: 2
  changed_when: "'promoted' in _haagent_etcd_health.stdout"
  ignore_errors: true

- name: Report that etcd has no quorum
  ansible.builtin.fail:
    msg: >-
      etcd has no quorum. Read 'journalctl -u etcd', check that the hosts reach each other on the ports
      {{ _haagent_ports.etcd }} and {{ _haagent_ports.etcd_peer }}, and run the playbook again.
  when: _haagent_etcd_health is failed
