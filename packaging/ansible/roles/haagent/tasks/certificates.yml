---
# Every member has the secrets before any of them is used, so the next run can complete an interrupted one.
- name: Store the generated secrets
  ansible.builtin.copy:
    content: "{{ _haagent_secrets | to_nice_json }}\n"
    dest: "{{ _haagent_state_dir }}/secrets.json"
    mode: "0600"
  no_log: true
  diff: false
  when: _haagent_is_member and _haagent_info.secrets != _haagent_secrets

- name: Install the CA certificate
  ansible.builtin.copy:
    content: "{{ _haagent_ca.certificate | haagent.cluster.ca_bundle }}"
    dest: "{{ _haagent_ca_file }}"
    mode: "0644"
  register: _haagent_ca_installed

# etcd, the agent and PostgreSQL load a new certificate by themselves.
- name: Issue the certificates that are due
  ansible.builtin.copy:
    content: "{{ _haagent_ca | haagent.cluster.issue_certificate(item.common_name, item.names, haagent_certificate_days) }}"
    dest: "{{ item.path }}"
    owner: "{{ item.owner }}"
    mode: "0600"
  loop: "{{ _haagent_certificates | selectattr('component', 'in', _haagent_components) | list }}"
  register: _haagent_issued
  no_log: true
  diff: false
  when: haagent_renew_certificates | bool or _haagent_host.certificates[item.path] | haagent.cluster.needs_renewal(_haagent_ca, item.names)
