---
- name: Add this host to etcd
  when: inventory_hostname == _haagent_turn
  vars:
    _haagent_etcd_remote: >-
      {{ _haagent_etcdctl }} --endpoints https://{{ _haagent_hosts[_haagent_with_etcd_data[0]].address }}:{{ _haagent_ports.etcd }}
  block:
    # systemd keeps restarting a member without data. After its removal, it would create new data under its old ID.
    - name: Stop an etcd that has lost its data
      ansible.builtin.systemd:
        name: etcd
        state: stopped

    # A member that has lost its data must not vote again under its old ID.
    - name: Remove an earlier member with this address
      ansible.builtin.import_tasks: etcd_remove.yml
      vars:
        _haagent_etcd_pattern: https://{{ _haagent_host.address }}:{{ _haagent_ports.etcd_peer }}

    # A learner that fails to start does not count toward the quorum.
    # etcd refuses this until its members have been connected for five seconds.
    - name: Announce the new member of etcd
      ansible.builtin.command: >-
        {{ _haagent_etcd_remote }} member add {{ inventory_hostname }} --learner
        --peer-urls https://{{ _haagent_host.address }}:{{ _haagent_ports.etcd_peer }}
      register: _haagent_etcd_added
      until: "'unhealthy cluster' not in _haagent_etcd_added.stderr"
      retries: 15
      delay: 2
      changed_when: true

    - name: Start the new member of etcd
      ansible.builtin.import_tasks: etcd_start.yml
      vars:
        _haagent_etcd_peers: >-
          {{ _haagent_etcd_added.stdout | regex_findall('ETCD_INITIAL_CLUSTER="(.*)"') | first }}
