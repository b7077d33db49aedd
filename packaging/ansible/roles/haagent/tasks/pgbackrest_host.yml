---
# With SFTP, the leader takes the backups itself, so the agents can schedule them, and the host needs no pgBackRest.
- name: Prepare the members for SFTP
  when: _haagent_is_member
  block:
    - name: Read the version of pgBackRest
      ansible.builtin.command: pgbackrest version
      register: _haagent_pgbackrest
      changed_when: false
      check_mode: false

    - name: Check that pgBackRest supports SFTP
      ansible.builtin.assert:
        that: _haagent_pgbackrest.stdout.split()[1] is version('2.48', '>=')
        fail_msg: >-
          haagent_backup.host needs pgBackRest 2.48, but this is {{ _haagent_pgbackrest.stdout }}. Install a newer one,
          or use a shared directory or object storage. Then run the playbook again.
        quiet: true

    - name: Create the member's SSH key
      ansible.builtin.command:
        cmd: runuser -u postgres -- ssh-keygen -t ecdsa -m PEM -N '' -f /etc/pgbackrest/id_ecdsa
        creates: /etc/pgbackrest/id_ecdsa

    - name: Read the public key
      ansible.builtin.slurp:
        src: /etc/pgbackrest/id_ecdsa.pub
      register: _haagent_ssh_key

    - name: Record the keys of the repository host
      ansible.builtin.copy:
        content: |
          {% for key in _haagent_hosts[haagent_backup.host].ssh_keys %}
          {{ _haagent_hosts[haagent_backup.host].address }} {{ key }}
          {% endfor %}
        dest: /etc/pgbackrest/known_hosts
        mode: "0644"

- name: Prepare the repository host
  when: inventory_hostname == haagent_backup.host
  block:
    - name: Create the user that owns the repository
      ansible.builtin.user:
        name: haagent-backup
        system: true
        home: /var/lib/haagent-backup
        create_home: false
        shell: /usr/sbin/nologin
        password: "*"

    # The home directory belongs to root, so that a member cannot replace authorized_keys.
    - name: Create the directories of the repository host
      ansible.builtin.file:
        path: "{{ item.path }}"
        state: directory
        owner: "{{ item.owner }}"
        mode: "{{ item.mode }}"
      loop:
        - {path: /var/lib/haagent-backup/.ssh, owner: root, mode: "0755"}
        - {path: "{{ _haagent_backup_path }}", owner: haagent-backup, mode: "0700"}

    - name: Allow the members to use SFTP
      ansible.builtin.copy:
        content: |
          {% for name in _haagent_members | sort %}
          restrict,command="internal-sftp" {{ hostvars[name]._haagent_ssh_key.content | b64decode | split | batch(2) | first | join(' ') }} {{ name }}
          {% endfor %}
        dest: /var/lib/haagent-backup/.ssh/authorized_keys
        mode: "0644"
