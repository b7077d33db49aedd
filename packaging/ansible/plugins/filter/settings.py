"""Filters for the dynamic configuration. They are private to the role."""

from collections.abc import Mapping


def merge_patch(wanted, previous):
    """Returns the patch (RFC 7386) that sets the wanted values, and removes those that only the previous run set."""
    patch = dict(wanted)
    for key, old in previous.items():
        if key not in wanted:
            # Operators may have added their own entries to these sections.
            is_shared = key in ("haagent", "silence", "slots") and isinstance(old, Mapping)
            patch[key] = merge_patch({}, old) if is_shared else None
        elif isinstance(old, Mapping) and isinstance(wanted[key], Mapping):
            patch[key] = merge_patch(wanted[key], old)
    return patch


def reverse_patch(patch, original):
    """Returns the patch that restores the original values of everything that a patch has set or removed."""
    reverse = {}
    for key, value in patch.items():
        old = original.get(key)
        reverse[key] = reverse_patch(value, old) if isinstance(value, Mapping) and isinstance(old, Mapping) else old
    return reverse


class FilterModule:
    def filters(self):
        return {"merge_patch": merge_patch, "reverse_patch": reverse_patch}
