---
- name: Run the SQL on the leader
  when: inventory_hostname == _haagent_leader
  block:
    - name: Create or update the users and databases
      ansible.builtin.command:
        cmd: "{{ _haagent_psql }}"
        stdin: "{{ lookup('ansible.builtin.template', 'users.sql.j2') }}"
      register: _haagent_sql
      changed_when: _haagent_sql.stdout is search('CREATE|ALTER|GRANT|REVOKE')
      failed_when: false
      check_mode: false
      no_log: true

    - name: Report the error of the SQL
      ansible.builtin.fail:
        msg: "Check haagent_users and haagent_databases. PostgreSQL reports: {{ _haagent_sql.stderr }}"
      when: _haagent_sql.rc != 0
