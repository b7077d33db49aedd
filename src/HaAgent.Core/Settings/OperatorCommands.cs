using System.Collections.Immutable;
using System.Text.Json.Nodes;

namespace HaAgent.Core.Settings;

/// <summary>The programs that operators have the agent run, as words; without any where none is configured.</summary>
public sealed record OperatorCommands
{
    /// <summary>Commands may hold secrets, which no log is to show.</summary>
    private const string Hidden = "(a command)";

    public static readonly OperatorCommands None = new();

    private ImmutableDictionary<CallbackKind, ImmutableArray<string>> Callbacks { get; init; } =
        ImmutableDictionary<CallbackKind, ImmutableArray<string>>.Empty;

    /// <summary>Asked before this node is promoted.</summary>
    public ImmutableArray<string> PrePromote { get; private init; } = [];

    /// <summary>Run before an orderly stop.</summary>
    public ImmutableArray<string> BeforeStop { get; private init; } = [];

    public ImmutableArray<string> Of(CallbackKind kind) => Callbacks.GetValueOrDefault(kind, []);

    /// <summary>There is a <c>pre_promote</c> and it cannot be asked: that is no consent.</summary>
    public bool CannotAskBeforePromotion { get; private init; }

    /// <summary>
    /// A mistake in this node's own file is refused. One in the stored document costs the command that it is in and no more: every member
    /// reads that document, and the next <c>pause</c> comes with it.
    /// </summary>
    /// <param name="postgresql">The <c>postgresql</c> section in force.</param>
    /// <param name="local">This node's own section; what it has is in force as a whole.</param>
    /// <param name="notices">Takes what is wrong with commands of the stored document.</param>
    /// <exception cref="ConfigurationException">A command of this node's own that cannot be run as it is written.</exception>
    public static OperatorCommands Read(JsonObject postgresql, JsonObject? local, ICollection<string> notices)
    {
        ArgumentNullException.ThrowIfNull(postgresql);
        ArgumentNullException.ThrowIfNull(notices);
        var callbacks = None.Callbacks;
        foreach (var kind in Enum.GetValues<CallbackKind>())
        {
            var isOwn = local?.ContainsKey("callbacks") == true;
            if (
                Words(
                    postgresql["callbacks"] as JsonObject,
                    Callback.Name(kind),
                    "postgresql.callbacks.",
                    isOwn,
                    notices
                ) is
                { IsEmpty: false } words
            )
            {
                callbacks = callbacks.Add(kind, words);
            }
        }

        var prePromote = Words(
            postgresql,
            "pre_promote",
            "postgresql.",
            local?.ContainsKey("pre_promote") == true,
            notices
        );
        return None with
        {
            Callbacks = callbacks,
            PrePromote = prePromote ?? [],
            CannotAskBeforePromotion = prePromote is null,
            BeforeStop = Words(
                postgresql,
                "before_stop",
                "postgresql.",
                local?.ContainsKey("before_stop") == true,
                notices
            ) ?? [],
        };
    }

    /// <summary>Every command that could not be run as it is written, in words for whoever wrote it.</summary>
    /// <param name="path">Of the section, with a dot at its end, such as <c>postgresql.</c></param>
    /// <param name="isProgram">Whether the first word of a command names a program.</param>
    public static IEnumerable<string> Mistakes(JsonObject postgresql, string path, Func<string, bool> isProgram)
    {
        var callbacks = postgresql["callbacks"] as JsonObject;
        return Enum.GetValues<CallbackKind>()
            .Select(kind => Mistake(callbacks, Callback.Name(kind), path + "callbacks.", isProgram))
            .Append(Mistake(postgresql, "pre_promote", path, isProgram))
            .Append(Mistake(postgresql, "before_stop", path, isProgram))
            .OfType<string>();
    }

    private static string? Mistake(JsonObject? section, string name, string path, Func<string, bool> isProgram)
    {
        try
        {
            return Words(section, name, path) is [var program, ..] && !isProgram(program)
                ? new ConfigurationException(path + name, program, "is not there, or may not be executed.").Message
                : null;
        }
        catch (ConfigurationException mistake)
        {
            return mistake.Message;
        }
    }

    /// <returns>Null: it is the stored document's, and cannot be run.</returns>
    private static ImmutableArray<string>? Words(
        JsonObject? section,
        string name,
        string path,
        bool isOwn,
        ICollection<string> notices
    )
    {
        try
        {
            return Words(section, name, path);
        }
        catch (ConfigurationException mistake) when (!isOwn)
        {
            notices.Add(
                $"{mistake.Message} It is not run until that is mended in the cluster's configuration (haagentctl edit-config)."
            );
            return null;
        }
    }

    private static ImmutableArray<string> Words(JsonObject? section, string name, string path)
    {
        if (!Truthy.Is(section?[name]))
        {
            return [];
        }

        if (ValueParsers.Text(section?[name]) is not { } text)
        {
            throw new ConfigurationException(
                path + name,
                Hidden,
                "must be one line of text: a program and its arguments."
            );
        }

        try
        {
            var words = ShellWords.Split(text);
            return words is ["", ..] ? throw new FormatException("the program has no name") : [.. words];
        }
        catch (FormatException e)
        {
            throw new ConfigurationException(path + name, Hidden, $"cannot be split into words: {e.Message}.");
        }
    }
}
