namespace HaAgent.Model.Events;

/// <summary>What caused an event.</summary>
public sealed record EventInitiator
{
    /// <summary>The agent has observed the event, but neither a rule nor a known operator caused it.</summary>
    public static readonly EventInitiator Agent = new() { Type = "agent" };

    /// <summary>Another program, such as Patroni or <c>patronictl</c>, made the change in the DCS.</summary>
    public static readonly EventInitiator External = new() { Type = "external" };

    /// <summary><c>operator</c>, <c>rule</c>, <c>agent</c> or <c>external</c>.</summary>
    public required string Type { get; init; }

    /// <summary>The operator's name as the client stated it; null if it stated none.</summary>
    public string? Operator { get; init; }

    /// <summary>The IP address from which the operator's request came.</summary>
    public string? Address { get; init; }

    /// <summary>The ID of a rule in docs/develop/rules.md.</summary>
    public string? Rule { get; init; }

    public static EventInitiator ForRule(string ruleId) => new() { Type = "rule", Rule = ruleId };

    public static EventInitiator ForOperator(string? name, string? address) =>
        new()
        {
            Type = "operator",
            Operator = name,
            Address = address,
        };

    /// <summary>Returns text such as <c>alice from 10.0.0.7</c> or <c>rule F60</c>.</summary>
    public override string ToString() =>
        this switch
        {
            { Rule: not null } => $"rule {Rule}",
            // The name of a request from the web page ends with the browser's address. Address is then that of
            // the agent that serves the page.
            { Operator: { } name } when name.EndsWith($", {Address})", StringComparison.Ordinal) => name,
            { Operator: { } name, Address: not null } when name.Contains(" (web page, ", StringComparison.Ordinal) =>
                $"{name} through {Address}",
            { Address: not null } => $"{Operator ?? Type} from {Address}",
            _ => Operator ?? Type,
        };

    internal EventInitiator ToPrintable() =>
        new()
        {
            Type = ClusterEvent.Limit(Type),
            Operator = ClusterEvent.Limit(Operator),
            Address = ClusterEvent.Limit(Address),
            Rule = ClusterEvent.Limit(Rule),
        };
}
