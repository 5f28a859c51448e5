//! Hash functions of ClickHouse, with which the ids in stored rows were made, and with which it chooses shards.

use siphasher::sip::SipHasher24;

/// The result of `sipHash64` for one value. Numbers are hashed by their little-endian bytes.
#[derive(Clone, Copy)]
pub struct SipHash(pub u64);

impl SipHash {
    pub fn of(bytes: &[u8]) -> Self {
        Self(SipHasher24::new().hash(bytes))
    }

    /// Adds the next argument of the function, or the next member of a tuple.
    pub fn and(self, next: Self) -> Self {
        Self::of(&(u128::from(next.0) << 64 | u128::from(self.0)).to_le_bytes())
    }

    /// Returns the start of the hash of an array. Its elements follow like further arguments.
    pub fn array_length(length: usize) -> Self {
        let mut hash = length as u64 ^ 0x4CF2_D2BA_AE6D_A887;
        for factor in [0xFF51_AFD7_ED55_8CCD, 0xC4CE_B9FE_1A85_EC53] {
            hash = (hash ^ hash >> 33).wrapping_mul(factor);
        }
        Self(hash ^ hash >> 33)
    }
}

/// Returns `cityHash64(first, second)`.
pub fn city_hash_pair(first: &[u8], second: &[u8]) -> u64 {
    let mix = |value: u64| value.wrapping_mul(0x9DDF_EA08_EB38_2D69);
    let fold = |value: u64| value ^ value >> 47;
    let (first, second) = (naive_cityhash::cityhash64(first), naive_cityhash::cityhash64(second));
    mix(fold(mix(second ^ fold(mix(first ^ second)))))
}

/// Returns `jumpConsistentHash(cityHash64(key), shards)`.
pub fn shard_of(key: &[u8], shards: u32) -> u32 {
    jump_hash(naive_cityhash::cityhash64(key), shards)
}

/// Returns `jumpConsistentHash(hash, shards)`. The algorithm is that of arxiv.org/abs/1406.2294.
pub fn jump_hash(mut hash: u64, shards: u32) -> u32 {
    let (mut shard, mut next) = (0, 0);
    while next < u64::from(shards) {
        shard = next;
        hash = hash.wrapping_mul(2_862_933_555_777_941_757).wrapping_add(1);
        next = ((shard + 1) as f64 * ((1u64 << 31) as f64 / ((hash >> 33) + 1) as f64)) as u64;
    }
    shard as u32
}
