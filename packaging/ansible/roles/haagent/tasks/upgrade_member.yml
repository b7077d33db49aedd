---
- name: Upgrade this member
  when: inventory_hostname == _haagent_turn
  vars:
    _haagent_awaited: "{{ _haagent_identities | map(attribute='name') | list }}"
  block:
    - name: Wait for the members
      ansible.builtin.import_tasks: wait.yml

    # The package makes the agent restart in place.
    - name: Install the package
      ansible.builtin.import_tasks: agent_package.yml

    - name: Wait until the agent runs the installed program
      ansible.builtin.shell: |
        pid=$(systemctl show --property MainPID --value haagent)
        [ "/proc/$pid/exe" -ef /usr/bin/haagent ] && exit
        systemctl kill --kill-who=main --signal USR2 haagent
        echo "The agent still runs the old program. 'journalctl -u haagent' gives the reason." >&2
        exit 1
      register: _haagent_replaced
      until: _haagent_replaced.rc == 0
      retries: "{{ haagent_timeout | int // 10 }}"
      delay: 10
      changed_when: false
      when: not ansible_check_mode

    - name: Check that the new agent works
      ansible.builtin.command: "{{ _haagent_ctl }} version {{ _haagent_listed[0].Cluster | quote }} {{ _haagent_identity.name | quote }}"
      register: _haagent_answer
      until: _haagent_answer.rc == 0
      retries: 10
      delay: 2
      changed_when: false
      when: not ansible_check_mode
