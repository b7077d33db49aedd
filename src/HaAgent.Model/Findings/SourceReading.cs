using System.Text.Json.Serialization;

namespace HaAgent.Model.Findings;

/// <summary>What the source of an answer has shown: an <see cref="Observation"/>, or why there is none.</summary>
[JsonPolymorphic(TypeDiscriminatorPropertyName = "kind")]
[JsonDerivedType(typeof(Observation), "observed")]
[JsonDerivedType(typeof(NotObserved), "not_observed")]
public closed record SourceReading
{
    /// <summary>Returns the reading as it is after more time has passed.</summary>
    public virtual SourceReading AgedBy(TimeSpan time) => this;
}
