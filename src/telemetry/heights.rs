//! Tracks the heights at which a network compares its nodes: each node reports its block at each of them once.

use super::ask::AskError;

/// Heights whose block was reported, or is known to be unavailable.
#[derive(Clone, Debug, Default)]
pub(super) struct Heights(Vec<u64>);

impl Heights {
    /// The heights still to be reported by a node with this head. Heights that are no longer in `asks` are forgotten.
    pub fn due(&mut self, asks: &[u64], head: u64) -> Vec<u64> {
        self.0.retain(|height| asks.contains(height));
        asks.iter().copied().filter(|height| *height <= head && !self.0.contains(height)).collect()
    }

    /// Marks a height as reported or unavailable.
    pub fn settle(&mut self, height: u64) {
        self.0.push(height);
    }

    /// Notes the answer about a height. A missing block below the head was pruned, so it is not requested again.
    pub fn note<T>(&mut self, height: u64, answer: Result<T, AskError>) -> Option<T> {
        if !matches!(answer, Err(AskError::Failed(_))) {
            self.settle(height);
        }
        answer.ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_height_is_due_until_it_is_settled() {
        let mut heights = Heights::default();
        assert_eq!(heights.due(&[10, 20, 30], 25), [10, 20]);
        heights.settle(10);
        assert_eq!(heights.due(&[10, 20, 30], 25), [20]);
        assert_eq!(heights.due(&[20], 25), [20]);
        assert_eq!(heights.due(&[10, 20], 25), [10, 20], "forgotten while it was not requested");
    }
}
