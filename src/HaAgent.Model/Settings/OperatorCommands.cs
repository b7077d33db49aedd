using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Settings;

/// <summary>
/// The operator's callbacks and scripts, each as an executable with its arguments. An unconfigured command is empty.
/// </summary>
public sealed record OperatorCommands
{
    /// <summary>
    /// The placeholder that messages show instead of a command, because a command may contain secrets.
    /// </summary>
    private const string CommandPlaceholder = "(a command)";

    public static readonly OperatorCommands None = new();

    private ImmutableDictionary<CallbackKind, ImmutableArray<string>> Callbacks { get; init; } =
        ImmutableDictionary<CallbackKind, ImmutableArray<string>>.Empty;

    /// <summary>The script that must succeed before this node is promoted.</summary>
    public ImmutableArray<string> PrePromote { get; private init; } = [];

    /// <summary>The script that runs before a clean shutdown.</summary>
    public ImmutableArray<string> BeforeStop { get; private init; } = [];

    public ImmutableArray<string> GetCallback(CallbackKind kind) => Callbacks.GetValueOrDefault(kind, []);

    /// <summary>
    /// Whether the <c>pre_promote</c> command is configured but malformed. If so, every promotion is refused.
    /// </summary>
    public bool IsPrePromoteInvalid { get; private init; }

    /// <summary>
    /// Reads the commands. An error in the local configuration is thrown. An error in the dynamic configuration
    /// disables only the affected command, because every member must still apply the rest of the document, including
    /// <c>pause</c>.
    /// </summary>
    /// <param name="postgresql">The effective <c>postgresql</c> section.</param>
    /// <param name="local">
    /// The local <c>postgresql</c> section, used to determine whether a command was configured locally.
    /// </param>
    /// <param name="notices">Receives a message for each malformed command in the dynamic configuration.</param>
    /// <exception cref="ConfigurationException">A command in the local configuration is malformed.</exception>
    public static OperatorCommands Read(JsonObject postgresql, JsonObject? local, ICollection<string> notices)
    {
        ArgumentNullException.ThrowIfNull(postgresql);
        ArgumentNullException.ThrowIfNull(notices);
        var callbacks = None.Callbacks;
        var callbackSection = postgresql["callbacks"] as JsonObject;
        foreach (var kind in Enum.GetValues<CallbackKind>())
        {
            var command = TryReadCommand(
                callbackSection,
                Callback.GetName(kind),
                "postgresql.callbacks.",
                IsLocal("callbacks"),
                notices
            );
            if (command is { IsEmpty: false } arguments)
            {
                callbacks = callbacks.Add(kind, arguments);
            }
        }

        var prePromote = TryReadCommand(postgresql, "pre_promote", "postgresql.", IsLocal("pre_promote"), notices);
        var beforeStop = TryReadCommand(postgresql, "before_stop", "postgresql.", IsLocal("before_stop"), notices);
        return None with
        {
            Callbacks = callbacks,
            PrePromote = prePromote ?? [],
            IsPrePromoteInvalid = prePromote is null,
            BeforeStop = beforeStop ?? [],
        };

        bool IsLocal(string key) => local?.ContainsKey(key) == true;
    }

    /// <summary>Returns an error message for each command that is malformed or not executable.</summary>
    /// <param name="path">The path of the section, with a trailing dot.</param>
    /// <param name="isExecutable">Tests whether a command's first argument names an executable.</param>
    public static IEnumerable<string> Validate(JsonObject postgresql, string path, Func<string, bool> isExecutable)
    {
        var callbacks = postgresql["callbacks"] as JsonObject;
        return Enum.GetValues<CallbackKind>()
            .Select(kind => ValidateCommand(callbacks, Callback.GetName(kind), path + "callbacks.", isExecutable))
            .Append(ValidateCommand(postgresql, "pre_promote", path, isExecutable))
            .Append(ValidateCommand(postgresql, "before_stop", path, isExecutable))
            .OfType<string>();
    }

    private static string? ValidateCommand(
        JsonObject? section,
        string name,
        string path,
        Func<string, bool> isExecutable
    )
    {
        try
        {
            return ReadCommand(section, name, path) is [var executable, ..] && !isExecutable(executable)
                ? new ConfigurationException(path + name, executable, "does not exist or is not executable.").Message
                : null;
        }
        catch (ConfigurationException error)
        {
            return error.Message;
        }
    }

    /// <summary>
    /// Reads one command. A malformed command from the dynamic configuration adds a notice and yields null; a malformed
    /// local command throws.
    /// </summary>
    private static ImmutableArray<string>? TryReadCommand(
        JsonObject? section,
        string name,
        string path,
        bool isLocal,
        ICollection<string> notices
    )
    {
        try
        {
            return ReadCommand(section, name, path);
        }
        catch (ConfigurationException error) when (!isLocal)
        {
            notices.Add($"{error.Message} The command will not run until it is fixed with haagentctl edit-config.");
            return null;
        }
    }

    private static ImmutableArray<string> ReadCommand(JsonObject? section, string name, string path)
    {
        if (!PythonTruth.IsTruthy(section?[name]))
        {
            return [];
        }

        if (ValueParsers.GetText(section?[name]) is not { } text)
        {
            throw new ConfigurationException(
                path + name,
                CommandPlaceholder,
                "must be one line of text: an executable and its arguments."
            );
        }

        try
        {
            var arguments = ShellArguments.Split(text);
            return arguments is ["", ..] ? throw new FormatException("the executable name is empty") : [.. arguments];
        }
        catch (FormatException e)
        {
            throw new ConfigurationException(
                path + name,
                CommandPlaceholder,
                $"cannot be split into arguments: {e.Message}."
            );
        }
    }
}
