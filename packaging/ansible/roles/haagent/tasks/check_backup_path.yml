---
# With a local directory on each member, every leader change would leave a gap in the archive.
- name: Pass a temporary file through the directory
  check_mode: false
  vars:
    _haagent_probe_path: "{{ hostvars[_haagent_members[0]]._haagent_probe.path | default('') }}"
  block:
    - name: Create the file on one member
      ansible.builtin.tempfile:
        path: "{{ haagent_backup.path }}"
      register: _haagent_probe
      changed_when: false
      failed_when: false
      when: _haagent_is_first

    - name: Look for the file on each member
      ansible.builtin.stat:
        path: "{{ _haagent_probe_path or '/nonexistent' }}"
      register: _haagent_probe_seen

    - name: Remove the file
      ansible.builtin.file:
        path: "{{ _haagent_probe_path }}"
        state: absent
      changed_when: false
      when: _haagent_is_first and _haagent_probe_path != ''

- name: Check that the directory is shared
  ansible.builtin.assert:
    that: _haagent_probe_seen.stat.exists
    fail_msg: >-
      haagent_backup.path is {{ haagent_backup.path }}, which is not a directory that all members share and root can
      write. Mount it on each member, or set haagent_backup.host. Nothing was changed.
    quiet: true

- name: Look for the files of other users and clusters
  ansible.builtin.find:
    paths: "{{ haagent_backup.path }}"
    file_type: any
    excludes: [lost+found]
    recurse: true
    depth: 2
  register: _haagent_backup_files

- name: Check that the directory is free for this cluster
  ansible.builtin.assert:
    that:
      - _haagent_host.record.components | default([]) is contains('pgbackrest') or _haagent_owners is subset([_haagent_uid | int])
      - _haagent_with_data | length > 0 or not _haagent_stanzas
    fail_msg: >-
      haagent_backup.path is {{ haagent_backup.path }}, which holds another user's files or the archive of another
      cluster named {{ haagent_cluster }}. Give an empty directory. Nothing was changed.
    quiet: true
  vars:
    _haagent_owners: "{{ _haagent_backup_files.files | map(attribute='uid') | list }}"
    _haagent_stanzas: "{{ _haagent_backup_files.files | selectattr('path', 'search', '/archive/' ~ haagent_cluster ~ '$') | list }}"
