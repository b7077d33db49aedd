using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Settings.Dynamic;

/// <summary>
/// The result of validating a dynamic configuration. A tool must not write a value that is listed in
/// <see cref="Invalid"/>. An agent that reads the configuration uses the repaired <see cref="Document"/>.
/// </summary>
/// <param name="Document">
/// A copy of the configuration in which each invalid setting has its last valid value, or is omitted if it never had
/// one. The exception is a <c>ttl</c>, <c>loop_wait</c> or <c>retry_timeout</c> that is too low, which is kept.
/// </param>
/// <param name="Invalid">The invalid settings, in document order.</param>
public sealed record CheckedConfig(JsonObject Document, ImmutableArray<InvalidSetting> Invalid)
{
    /// <summary>
    /// The invalid settings that affect which member may be primary. Guessing their values is unsafe.
    /// </summary>
    public IEnumerable<InvalidSetting> Critical => Invalid.Where(IsCritical);

    /// <summary>One message for each unknown key. Such a key stays in <see cref="Document"/>.</summary>
    public ImmutableArray<string> Warnings { get; private init; } = [];

    /// <summary>Validates a document. Never throws and does not modify its arguments.</summary>
    /// <param name="lastGood">The configuration that was in effect until now; null if there is none.</param>
    /// <param name="catalog">The server's parameter catalog; null if it is not known.</param>
    public static CheckedConfig Validate(
        JsonObject document,
        JsonObject? lastGood = null,
        IParameterCatalog? catalog = null
    )
    {
        var checker = new ConfigChecker(catalog);
        var repaired = checker.RepairSection(document, lastGood, DynamicSchema.GetRootConstraint, []);
        return new CheckedConfig(repaired, [.. checker.Invalid]) { Warnings = [.. checker.Warnings] };
    }

    /// <summary>
    /// Returns a copy of <paramref name="settings"/> that lists the invalid settings. The copy also prevents the agent
    /// from dropping any slot that an invalid setting might refer to.
    /// </summary>
    /// <param name="settings">The settings that were read from <see cref="Document"/>.</param>
    /// <param name="hasLastGood">
    /// Whether this member knows an earlier valid configuration. If not, the substituted values are only a guess, so
    /// the copy prevents this member from becoming leader while a <see cref="Critical"/> setting is invalid.
    /// </param>
    public HaSettings ApplyTo(HaSettings settings, bool hasLastGood)
    {
        if (Invalid.IsEmpty)
        {
            return settings;
        }

        var guessedSettings = (hasLastGood ? [] : Critical).Select(setting => new UnsupportedSetting(
            $"the invalid {setting.Key}",
            "",
            EndangersCommits: true
        ));
        return settings with
        {
            InvalidSettings = Invalid,
            IgnoredSlots = settings.IgnoredSlots.AddRange(Invalid.Select(GetIgnoredSlotPattern).OfType<IgnoredSlot>()),
            Unsupported = settings.Unsupported.AddRange(guessedSettings),
        };
    }

    private static bool IsCritical(InvalidSetting setting) =>
        !setting.IsBelowMinimum
        && setting.Path
            is [
                    "synchronous_mode"
                    or "synchronous_mode_strict"
                    or "synchronous_node_count"
                    or "pause"
                    or "failsafe_mode",
                ]
                or ["haagent"]
                or ["haagent", FailoverProfile.Key]
                or ["standby_cluster", ..]
                or ["postgresql"]
                or ["postgresql", "pre_promote"];

    // Dropping a slot cannot be undone, so keep every slot that an invalid setting may refer to.
    private static IgnoredSlot? GetIgnoredSlotPattern(InvalidSetting setting) =>
        setting.Path switch
        {
            [var key] when key == "ignore_slots" || DynamicSchema.IsSlotSection(key) => IgnoredSlot.Any,
            [var key, var name] when DynamicSchema.IsSlotSection(key) => new IgnoredSlot(name),
            _ => null,
        };

    private sealed class ConfigChecker(IParameterCatalog? catalog)
    {
        /// <summary>The maximum nesting depth of a value, well below the JSON parser's limit of 64 levels.</summary>
        private const int MaxDepth = 24;

        /// <summary>
        /// The maximum number of keys in a mapping. The limit is needed because validation runs in the HA loop and
        /// takes time quadratic in the number of keys.
        /// </summary>
        private const int MaxKeys = 1000;

        public List<InvalidSetting> Invalid { get; } = [];

        public List<string> Warnings { get; } = [];

        public JsonObject RepairSection(
            JsonObject section,
            JsonObject? lastGood,
            Func<string, SettingConstraint> getConstraint,
            ImmutableArray<string> parent
        )
        {
            var repaired = new JsonObject();
            foreach (var (name, value) in section)
            {
                var (constraint, path) = (getConstraint(name), parent.Add(name));
                var previous = Find(lastGood, name, constraint.IsParameter);
                if (TryAccept(value, previous, constraint, path, out var accepted))
                {
                    repaired[name] = accepted;
                }
                else if (previous is not null && IsStillValid(previous, constraint, path, out accepted))
                {
                    repaired[name] = accepted;
                }
            }

            return repaired;
        }

        private static JsonNode? Find(JsonObject? section, string name, bool ignoreCase) =>
            ignoreCase
                ? section?.LastOrDefault(pair => pair.Key.Equals(name, StringComparison.OrdinalIgnoreCase)).Value
                : section?[name];

        // Validate the previous value again, because it may have been accepted before the catalog was known.
        private bool IsStillValid(
            JsonNode value,
            SettingConstraint constraint,
            ImmutableArray<string> path,
            out JsonNode? accepted
        ) => new ConfigChecker(catalog).TryAccept(value, null, constraint, path, out accepted);

        private bool TryAccept(
            JsonNode? value,
            JsonNode? previous,
            SettingConstraint constraint,
            ImmutableArray<string> path,
            out JsonNode? accepted
        )
        {
            accepted = null;
            if (FindViolation(value, constraint, path) is { } invalid)
            {
                Invalid.Add(invalid);

                // Report a timing value that is too low, but keep it. Patroni raises such a value to the minimum
                // instead of using the previous one, and all members must use the same value.
                if (!(constraint.IsTiming && invalid.IsBelowMinimum))
                {
                    return false;
                }
            }

            if (value is not JsonObject section || constraint.Children is null)
            {
                if (constraint.IsUnknown && value is not null)
                {
                    Warnings.Add(new InvalidSetting(path, null, "is not a dynamic setting, and is ignored").Message);
                }

                accepted = value?.DeepClone();
                return true;
            }

            var invalidCountBefore = Invalid.Count;
            accepted = RepairSection(section, previous as JsonObject, constraint.Children, path);
            return !constraint.IsAtomic || Invalid.Count == invalidCountBefore;
        }

        private InvalidSetting? FindViolation(
            JsonNode? value,
            SettingConstraint constraint,
            ImmutableArray<string> path
        )
        {
            var hasCheckedChildren = value is JsonObject && constraint.Children is not null;
            if (!IsValidText(path[^1]) || (!hasCheckedChildren && !HasValidTextAndDepth(value, MaxDepth)))
            {
                return new InvalidSetting(
                    path,
                    null,
                    $"must be valid Unicode without NUL, nested at most {MaxDepth} levels deep"
                );
            }

            if (hasCheckedChildren && value is JsonObject { Count: > MaxKeys })
            {
                return new InvalidSetting(path, null, $"must have at most {MaxKeys} keys");
            }

            if (value is null)
            {
                return constraint.RejectsNull ? new InvalidSetting(path, "null", constraint.Requirement) : null;
            }

            if (!constraint.Accepts(value))
            {
                return new InvalidSetting(path, Describe(value, constraint.ShowsValue), constraint.Requirement)
                {
                    IsBelowMinimum = constraint.IsBelowMinimum(value),
                };
            }

            if (!constraint.IsParameter || catalog is null || catalog.Check(path[^1], value) is not { } requirement)
            {
                return null;
            }

            // Hide the value of an unknown parameter: it may be a misspelled archive_command, for example, and contain
            // secrets. The rejected value of a known parameter is safe to show, because only string parameters can
            // contain secrets and the catalog never rejects those.
            return new InvalidSetting(path, Describe(value, showsValue: catalog.Contains(path[^1])), requirement);
        }

        private static string Describe(JsonNode value, bool showsValue) =>
            value switch
            {
                JsonObject => "(a mapping)",
                JsonArray => "(a list)",
                _ when showsValue => InvalidSetting.ToPrintable(ValueParsers.GetText(value) ?? ""),
                _ => "(hidden)",
            };

        private static bool HasValidTextAndDepth(JsonNode? value, int depth) =>
            depth >= 0
            && value switch
            {
                JsonObject mapping => mapping.All(pair =>
                    IsValidText(pair.Key) && HasValidTextAndDepth(pair.Value, depth - 1)
                ),
                JsonArray list => list.All(item => HasValidTextAndDepth(item, depth - 1)),
                _ => IsValidText(ValueParsers.GetText(value) ?? ""),
            };

        private static bool IsValidText(string text) =>
            !text.EnumerateRunes().Any(rune => rune.Value == 0 || rune == Rune.ReplacementChar);
    }
}
