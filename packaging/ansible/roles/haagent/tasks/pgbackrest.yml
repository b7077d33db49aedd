---
- name: Create the directories of pgBackRest
  ansible.builtin.file:
    path: "{{ item }}"
    state: directory
    owner: postgres
    mode: u+rwx,o-rwx
  loop: "{{ ['/etc/pgbackrest'] + ([haagent_backup.path] if _haagent_shares_backup_path else []) }}"
  when: _haagent_is_member

- name: Set up the repository host
  ansible.builtin.include_tasks: pgbackrest_host.yml
  when: "'host' in haagent_backup"

- name: Configure pgBackRest
  ansible.builtin.template:
    src: pgbackrest.conf.j2
    dest: /etc/pgbackrest/pgbackrest.conf
    group: postgres
    mode: "0640"
    # Settings that cannot reach the repository must not replace working ones.
    validate: pgbackrest --config=%s repo-ls
  environment: # pgBackRest 2.59 refuses root. Older versions ignore the variable, but would refuse the option.
    PGBACKREST_ALLOW_ROOT: "y"
  diff: false
  when: _haagent_is_member
