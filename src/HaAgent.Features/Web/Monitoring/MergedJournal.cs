using System.Collections.Immutable;
using HaAgent.Model.Events;

namespace HaAgent.Features.Web.Monitoring;

/// <summary>The merged journals of the members.</summary>
/// <param name="Events">The newest events and the newest leader changes, oldest first.</param>
/// <param name="Problems">Why journals are incomplete, one line each.</param>
internal sealed record MergedJournal(ImmutableArray<ClusterEvent> Events, ImmutableArray<string> Problems);
