using System.Collections.Immutable;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;

namespace HaAgent.Dcs.Contracts;

/// <summary>What <c>--validate-config</c> has learned from the running DCS.</summary>
/// <param name="Errors">The settings with which an agent could not work.</param>
public sealed record DcsCheckResult(ImmutableArray<ConfigurationException> Errors)
{
    /// <summary>Messages about limitations that do not prevent a start.</summary>
    public ImmutableArray<string> Warnings { get; init; } = [];

    /// <inheritdoc cref="DcsSurvey.IsLocalOnly"/>
    public bool IsLocalOnly { get; init; }

    /// <summary>The terms on which the servers grant leases; null if they were not determined.</summary>
    public LeaseTerms? LeaseTerms { get; init; }
}
