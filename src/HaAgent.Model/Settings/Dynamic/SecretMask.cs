using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Settings.Dynamic;

/// <summary>Hides secrets in settings from the log and from unauthenticated clients.</summary>
/// <remarks>
/// Any argument of a command can be a secret. A command is therefore shown only if all of its arguments are known to be
/// harmless, and is otherwise masked as a whole.
/// </remarks>
public static partial class SecretMask
{
    /// <summary>
    /// The mask that replaces a secret. This text is a syntax error in a shell, so it can never run as a command.
    /// </summary>
    public const string Text = CredentialMask.Text;

    /// <summary>The path is searched for each value, so everything below a longer one is masked as a whole.</summary>
    private const int MaxPathLength = 512;

    private const RegexOptions AnyCase = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant;

    /// <summary>Returns a copy of the dynamic configuration with its secrets masked.</summary>
    public static JsonObject Apply(JsonObject document) => Mask(document, [])!.AsObject();

    /// <summary>Returns the value of a PostgreSQL parameter, masked if it may contain a secret.</summary>
    public static string MaskParameter(string name, string value) =>
        MaskText(["postgresql", "parameters", name], value);

    /// <summary>
    /// Returns the command unchanged if it consists only of executables, paths and well-known options. Otherwise
    /// returns the mask.
    /// </summary>
    public static string MaskCommand(string command)
    {
        var expectsExecutable = true;
        foreach (var argument in command.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            if (argument is "&&" or "||" or "|" or ";")
            {
                expectsExecutable = true;
                continue;
            }

            if (!HarmlessArgument().IsMatch(argument) && !(expectsExecutable && ExecutableName().IsMatch(argument)))
            {
                return Text;
            }

            expectsExecutable = false;
        }

        return command;
    }

    /// <summary>
    /// Replaces each masked value that a client has sent back with the real value from the stored document.
    /// </summary>
    /// <param name="submitted">The new document, which is modified in place.</param>
    /// <param name="stored">The current document; may be null.</param>
    /// <returns>Null on success, or the dotted path of a masked value that matches no stored value.</returns>
    public static string? Restore(JsonObject submitted, JsonObject? stored) => RestoreSection(submitted, stored, []);

    public static bool ContainsMask(JsonNode? node) =>
        node switch
        {
            JsonObject map => map.Any(pair => ContainsMask(pair.Value)),
            JsonArray items => items.Any(ContainsMask),
            _ => ValueParsers.GetText(node)?.Contains(Text, StringComparison.Ordinal) == true,
        };

    private static JsonNode? Mask(JsonNode? node, ImmutableArray<string> path) =>
        node switch
        {
            null => null,
            _ when path.Sum(key => key.Length) > MaxPathLength => Text,
            JsonObject map => new JsonObject(
                map.Select(pair => KeyValuePair.Create(pair.Key, Mask(pair.Value, path.Add(pair.Key))))
            ),
            JsonArray items => new JsonArray([.. items.Select(item => Mask(item, path))]),
            _ when node.GetValueKind() == JsonValueKind.String => MaskText(path, node.GetValue<string>()),
            _ when node.GetValueKind() == JsonValueKind.Number && IsSecret(path, node.ToJsonString()) => Text,
            _ => node.DeepClone(),
        };

    private static string MaskText(ImmutableArray<string> path, string text)
    {
        if (text.Length == 0 || ValueParsers.ParseBool(text) is not null)
        {
            return text;
        }

        if (IsCommand(path) && !CommandSettings.IsOfUnknownExtension(path[^1]))
        {
            return MaskCommand(text);
        }

        // The fifth field of a line of pg_hosts.conf is a passphrase command.
        var isHostsLine = path[^1].StartsWith(ServerSchema.Hosts.Key, StringComparison.Ordinal);
        if (isHostsLine && text.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries).Length > 4)
        {
            return Text;
        }

        var isUnknownArgument = IsMethodOption(path) && !HarmlessArgument().IsMatch(text);
        return isUnknownArgument || IsSecret(path, text) ? Text : CredentialMask.MaskCredentials(text);
    }

    /// <summary>The name of an extension's parameter does not reveal whether its value is a secret.</summary>
    private static bool IsSecret(ImmutableArray<string> path, string value) =>
        IsSecretPath(path) || (CommandSettings.IsOfUnknownExtension(path[^1]) && !ShortNumber().IsMatch(value));

    /// <summary>Returns whether the name of a setting, or of a section that contains it, suggests a secret.</summary>
    /// <remarks>The names of replication slots, such as <c>token_changes</c>, are ignored.</remarks>
    private static bool IsSecretPath(ImmutableArray<string> path) =>
        path is ["slots", _, _, ..] ? path.Skip(2).Any(IsSecretKey) : path.Any(IsSecretKey);

    private static bool IsCommand(ImmutableArray<string> path) =>
        path is ["postgresql", "callbacks", ..]
        || ClusterSchema.Dynamic.Find(path.Take(2))?.Setting.Has(SettingTraits.Executable) == true
        || path[^1].EndsWith("command", StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// Returns whether the path may be an option of a replica creation method. Such options become arguments of the
    /// method's command.
    /// </summary>
    private static bool IsMethodOption(ImmutableArray<string> path) =>
        path is ["postgresql", not ("recovery_conf" or "basebackup" or "rewind" or "bin_name") and var section, _, ..]
        && !ServerSchema.IsParameterSection(section);

    internal static bool IsSecretKey(string key) =>
        SecretKey().IsMatch(key) && !key.Equals("password_encryption", StringComparison.OrdinalIgnoreCase);

    private static string? RestoreSection(JsonObject submitted, JsonObject? stored, ImmutableArray<string> sectionPath)
    {
        foreach (var (key, value) in submitted.Where(pair => ContainsMask(pair.Value)).ToList())
        {
            var path = sectionPath.Add(key);
            var original = stored?[key];
            if (JsonNode.DeepEquals(Mask(original, path), value))
            {
                submitted[key] = original?.DeepClone();
                continue;
            }

            var unmatchedPath = value switch
            {
                JsonObject section => RestoreSection(section, original as JsonObject, path),
                JsonArray items when RestoreItems(items, original as JsonArray ?? [], path) => null,
                _ => CommandSetting.FormatPath(path),
            };
            if (unmatchedPath is not null)
            {
                return unmatchedPath;
            }
        }

        return null;
    }

    /// <summary>
    /// Restores the masked items of a list; returns false if a masked item matches no stored item. Items are matched by
    /// content, not by index, so that a client can insert and remove items.
    /// </summary>
    private static bool RestoreItems(JsonArray submitted, JsonArray stored, ImmutableArray<string> path)
    {
        var unused = stored.Select(item => (Original: item, Shown: Mask(item, path))).ToList();
        foreach (var index in Enumerable.Range(0, submitted.Count).Where(index => ContainsMask(submitted[index])))
        {
            var match = unused.FindIndex(item => JsonNode.DeepEquals(item.Shown, submitted[index]));
            if (match < 0)
            {
                return false;
            }

            submitted[index] = unused[match].Original?.DeepClone();
            unused.RemoveAt(match);
        }

        return true;
    }

    [GeneratedRegex(@"\A-?[0-9]{1,5}(\.[0-9]{1,5})? ?([kMGT]?B|[mu]?s|min|h|d)?\z")]
    private static partial Regex ShortNumber();

    [GeneratedRegex(@"\A[A-Za-z0-9_./-]+\z")]
    private static partial Regex ExecutableName();

    [GeneratedRegex(
        """
            \A(
                (--config=)? ["']? (\.{0,2}/|%[fpr]) ([A-Za-z0-9_./-]|%[fpr])* ["']?  # a path or a placeholder
                | -[A-Za-z] | [.!<>]
                | --stanza=[A-Za-z0-9_-]+ | archive-(push|get) | wal-(push|fetch)     # pgBackRest and WAL-G
            )\z
            """,
        RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture
    )]
    private static partial Regex HarmlessArgument();

    [GeneratedRegex(@"pass(word|wd|phrase)|secret|token|credential|(key|pass|pwd|conninfo|connstring|dsn)\z", AnyCase)]
    private static partial Regex SecretKey();
}
