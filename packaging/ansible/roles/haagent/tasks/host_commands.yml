---
# The role changes etcd with the commands of haagent. A host that runs only etcd gets the package for them.
- name: Check that haagent has the commands for etcd
  ansible.builtin.command: /usr/bin/haagent join --prepared --help
  register: _haagent_commands
  changed_when: false
  failed_when: false
  check_mode: false

- name: Provide the commands for etcd
  when: _haagent_commands.rc != 0
  block:
    # An upgrade restarts the agent. A recovery does that anyway, and cannot wait for upgrade_agent, which needs etcd.
    - name: Check that no running agent must be upgraded
      ansible.builtin.assert:
        that: not _haagent_host.has_agent_config or haagent_lost is defined
        fail_msg: The HaAgent on this host is older than the role. Run the playbook upgrade_agent first.
        quiet: true

    - name: Install HaAgent
      ansible.builtin.include_tasks: agent_package.yml
