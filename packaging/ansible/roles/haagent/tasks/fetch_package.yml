---
- name: Check that HaAgent's package is available
  ansible.builtin.assert:
    that: _haagent_package_source is file or '://' in _haagent_package_source
    fail_msg: >-
      The package {{ haagent_package or _haagent_package_pattern }} was not found. Set haagent_package to its absolute
      path on the controller.
    quiet: true

- name: Fetch HaAgent's package, and verify its signature if there is a key
  ansible.builtin.set_fact:
    _haagent_package_file: "{{ lookup('haagent.cluster.verified_file', _haagent_package_source, key=haagent_signing_key) }}"
