using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Server;

/// <summary>PostgreSQL is about to be promoted, or started as primary.</summary>
public sealed record AboutToBecomeWritable(JobSpec Job) : NodeEvent;

/// <param name="Settings">In force at its end.</param>
public sealed record JobEnded(JobSpec Job, JobResult Result, HaSettings Settings, Instant At, TimeSpan Took = default)
    : NodeEvent;

/// <summary>A ladder that makes the server unable to write is under way.</summary>
/// <param name="TookTooLongToStart">That is why: its start counts as failed.</param>
public sealed record FenceBegun(bool TookTooLongToStart, Instant At) : NodeEvent;

/// <summary>The server cannot write any more.</summary>
/// <param name="MayKeepLease">It was fenced because the lease ran short: if it was renewed meanwhile, it serves what comes after.</param>
public sealed record FenceEnded(bool InSilence, bool MayKeepLease, Instant At) : NodeEvent;

/// <summary>The running server is about to be told what to be. However that ends, if not well, its files may say so already.</summary>
public sealed record ConfigurationBegun : NodeEvent;

/// <param name="Reloads">The last of the operator's reloads that the server has heard of, if it was reloaded.</param>
public sealed record ConfigurationApplied(
    AppliedConfiguration Configuration,
    ApplyResult Result,
    long Reloads,
    Instant At
) : NodeEvent;
