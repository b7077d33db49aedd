namespace HaAgent.Model.Findings;

/// <summary>An entry of the <see cref="FindingCatalog"/>. <see cref="Finding"/> describes the arguments.</summary>
public sealed record FindingKind(string Id, Question Question, FindingTraits Traits)
{
    public bool Has(FindingTraits trait) => Traits.HasFlag(trait);

    public Finding Unknown(string cause, string? evidence, string advice, string? command) =>
        Create(Severity.Unknown, cause, evidence, advice, command);

    public Finding Warning(string cause, string? evidence, string advice, string? command) =>
        Create(Severity.Warning, cause, evidence, advice, command);

    public Finding Critical(string cause, string? evidence, string advice, string? command) =>
        Create(Severity.Critical, cause, evidence, advice, command);

    public Finding Unknown(string cause, string advice, string? command) => Unknown(cause, null, advice, command);

    public Finding Warning(string cause, string advice, string? command) => Warning(cause, null, advice, command);

    public Finding Critical(string cause, string advice, string? command) => Critical(cause, null, advice, command);

    public Finding Create(Severity severity, string cause, string? evidence, string advice, string? command) =>
        new(Id, Question, severity, cause)
        {
            Evidence = evidence,
            Advice = advice,
            Command = command,
        };
}

/// <summary>How findings count. Without a trait, a critical one answers "no", and a warning "at risk".</summary>
[Flags]
public enum FindingTraits
{
    None = 0,

    /// <summary>A weakness of the setup. It is listed after the faults, so that it does not hide a new one.</summary>
    Setup = 1,

    /// <summary>The answer is "at risk" even if the finding is critical.</summary>
    Risk = 2,

    /// <summary>The answer is "no" even if the finding is only a warning.</summary>
    Decisive = 4,

    /// <summary>The finding concerns the whole cluster, whichever member reports it.</summary>
    Shared = 8,

    /// <summary><c>haagentctl list</c> shows it in its own form, so the member key does not repeat it.</summary>
    InTable = 16,

    /// <summary>It suggests that applications fail. If their login works all the same, it is only a warning.</summary>
    Indirect = 32,

    /// <summary>
    /// It concerns a role, and so the logins on all members: those of the agents if its question is
    /// <see cref="Question.Failover"/>, and otherwise those of the applications.
    /// </summary>
    OfRole = 64,
}
